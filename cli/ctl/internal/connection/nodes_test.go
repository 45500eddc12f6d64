package connection

import (
	"slices"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestEndpoints(t *testing.T) {
	got := endpointsOf([]api.Member{{Address: "a:1"}, {}, {Address: "b:1"}}, []string{"b:1", "c:1", "c:1"})
	if want := []string{"a:1", "b:1", "c:1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
