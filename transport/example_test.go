package transport_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/transport"
	"github.com/zerokeeper/zero/transport/api"
)

// A Session repeats a write until it is answered, and the keepers apply it once.
func ExampleSession_Do() {
	throughFollower(func(ctx context.Context, client *transport.Client, leader string) {
		body := must(json.Marshal(api.SectionRequest{ID: []byte("host-17"), Section: []byte("role"), Data: []byte("primary"), Version: new(uint64(0))}))
		session := client.NewSession()
		must(session.Do(ctx, api.SectionPut, nil, body))
		fmt.Println("redirected to the leader:", client.Leader().Address == leader)

		_, err := session.Do(ctx, api.SectionPut, nil, body) // version 0 asks for a section that does not exist yet
		fmt.Println("a second creation conflicts:", errors.Is(err, api.ErrConflict))
	})
	// Output:
	// redirected to the leader: true
	// a second creation conflicts: true
}

// A read sees every write that was acknowledged before it began.
func ExampleClient_Query() {
	throughFollower(func(ctx context.Context, client *transport.Client, _ string) {
		put(ctx, client, "primary")
		key := must(json.Marshal(api.SectionRequest{ID: []byte("host-17"), Section: []byte("role")}))
		response := must(client.Query(ctx, api.SectionGet, nil, key))
		var section api.SectionAnswer
		check(json.Unmarshal(response.Data, &section))
		fmt.Println(string(section.Data))
	})
	// Output: primary
}

// Any keeper serves a watch. It begins after an index, so it misses no change.
func ExampleClient_Watch() {
	throughFollower(func(ctx context.Context, client *transport.Client, _ string) {
		first := put(ctx, client, "primary")
		put(ctx, client, "replica")
		seen := errors.New("the change has arrived")
		request := api.WatchRequest{After: first.Index, Kinds: []string{api.WatchSection}, Prefix: []byte("host-")}
		err := client.Watch(ctx, request, func(line api.WatchLine) error {
			if len(line.Events) == 0 {
				return nil
			}
			fmt.Printf("%s %s %s\n", line.Events[0].ID, line.Events[0].Section, line.Events[0].Data)
			return seen
		})
		fmt.Println(errors.Is(err, seen))
	})
	// Output:
	// host-17 role replica
	// true
}

func put(ctx context.Context, client *transport.Client, role string) (answer api.SectionPutAnswer) {
	body := must(json.Marshal(api.SectionRequest{ID: []byte("host-17"), Section: []byte("role"), Data: []byte(role)}))
	response := must(client.NewSession().Do(ctx, api.SectionPut, nil, body))
	check(json.Unmarshal(response.Data, &answer))
	return answer
}

// throughFollower starts three keepers, and gives use a client that knows only a follower's address. Your own program calls
// transport.NewClient with its identity, as docs/reference/apis.md says.
func throughFollower(use func(ctx context.Context, client *transport.Client, leader string)) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // without ZERO_BIN, the programs are built first
	defer cancel()
	f := must(fleet.New(fleet.Options{}))
	defer func() { check(f.Close()) }()
	keepers := must(f.StartKeepers(ctx, 3))
	leader := must(f.Leader(ctx))
	follower := keepers[slices.IndexFunc(keepers, func(k *fleet.Keeper) bool { return k != leader })]
	client := must(f.NewClient(transport.ClientConfig{Endpoints: []string{follower.Addr()}, Hello: api.HelloRequest{Role: api.RoleClient, ID: "billing"}}))
	defer func() { check(client.Close()) }()
	use(ctx, client, leader.Addr())
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
