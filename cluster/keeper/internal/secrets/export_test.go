package secrets

import (
	"context"

	"github.com/zerokeeper/zero/fsm"
	"github.com/zerokeeper/zero/transport/api"
)

func (s *Store) Rotate(ctx context.Context) (api.PasswordRotation, error) { return s.rotate(ctx, nil) }

func (s *Store) Rotation(ctx context.Context) (api.PasswordRotation, error) {
	return s.showRotation(ctx, nil)
}

func (s *Store) MayDelete(name string) error {
	state := s.env.Store.State()
	return s.mayDelete(state, fsm.SecretNamed(state, name))
}
