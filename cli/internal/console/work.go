package console

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/zerokeeper/zero/cli/internal/work"
	"github.com/zerokeeper/zero/transport/api"
)

// maxWork is how many running items a page lists.
const maxWork = 50

// workTimeout keeps a leader that hangs from delaying the fleet's page, which needs no other read.
const workTimeout = time.Second

// runningWork lists the long work of a group, or of the fleet. Only a leader knows its progress.
func (r *request) runningWork(group string) List[work.Item] {
	if !r.Live {
		return listOf[work.Item](nil, 0, false, errors.New("only a leading keeper can tell"))
	}
	ctx, cancel := context.WithTimeout(r.ctx, workTimeout)
	defer cancel()
	brief := *r
	brief.ctx = ctx
	records, err := read[api.WorkListAnswer](&brief, api.WorkList, struct{}{}, r.switching())
	if errors.Is(err, api.ErrUnknownRequest) {
		err = errors.New("the leading keeper is too old to list its work")
	}
	list := listOf(work.Running(work.List(records, group)), maxWork, false, err)
	if err == nil {
		list.Error = strings.Join(records.Unread, "; ")
	}
	return list
}
