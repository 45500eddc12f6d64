package ctl

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cli/ctl/internal/printer"
	"github.com/zerokeeper/zero/transport/api"
)

var (
	webService = api.Service{
		ServiceSpec: api.ServiceSpec{
			Name: "web", Hosts: []api.ServiceHost{{Field: "default", Host: "10.0.2.5", Service: "80"}, {Field: "admin", Host: "fd00::6", Service: "http"}},
			RelayOptions: api.RelayOptions{Allow: []string{"10.0.0.0/8"}, MaxConnections: 50, IdleTimeoutMs: 60_000},
		},
		Tokens: []api.ServiceToken{{ID: "t1", Created: moment, Revoked: true}, {ID: "t2", Created: moment}},
		Index:  41, Updated: moment, By: "ada@bastion",
	}
	officeClient = api.TunnelClient{
		ClientID: "c-office", TunnelID: "OFFICE", Name: "office\x1b[2J", Created: moment, Since: moment, LockedUntil: moment.Add(time.Minute),
		Login: &api.Login{NodeID: "p1", ConnectionID: "x7", Epoch: 88, RemoteAddr: "192.0.2.7:50112"},
	}
	nodeOne = api.Node{
		NodeRecord: api.NodeRecord{NodeRef: api.NodeRef{NodeID: "p1"}, ServiceAddr: "10.0.3.1:4885", Fingerprint: "sha256:ab12"},
		Status:     api.NodeOnline, Since: moment, Draining: true, Clients: 1,
	}
)

// relays are keepers with a service, a node, two clients and two transfers.
func relays() *fake {
	f := &fake{handlers: map[string]handler{
		api.ServiceList: func(body []byte) (any, error) {
			if bytes.Contains(body, []byte(`"new"`)) {
				return nil, api.Errorf(api.KeyMissing, "no service new")
			}
			return api.ServiceListAnswer{Services: []*api.Service{&webService}}, nil
		},
		api.TunnelNodeList:   say(api.NodeListAnswer{Nodes: []*api.Node{&nodeOne}}),
		api.TunnelClientShow: say(officeClient),
		api.TunnelClientList: say(api.TunnelClientListAnswer{Clients: []*api.TunnelClient{
			{ClientID: "c-laptop", TunnelID: "LAPTOP", Ended: api.EndedNodeGone, Since: moment}, &officeClient,
		}}),
		api.ListenerList: say(api.ListenerListAnswer{Listeners: map[string][]api.Listener{"ssh": {{Status: api.ListenerOffline}}}}),
		api.TransferList: say(api.TransferListAnswer{Transfers: []api.TransferView{
			{TargetNodeID: "p1", Transfer: api.Transfer{ListenTunnelID: "LAPTOP", TransferSpec: api.TransferSpec{
				ID: "ssh", Kind: "tcp", ListenClientID: "c-laptop", ListenAddr: "127.0.0.1:2222", TargetTunnelID: "OFFICE", TargetAddr: "127.0.0.1:22", Plain: true}}},
			{TargetNodeID: "p1", Transfer: api.Transfer{TransferSpec: api.TransferSpec{
				ID: "wiki", Kind: "http", ListenAddr: "wiki.example.com", TargetTunnelID: "OFFICE", TargetAddr: "10.1.0.8:80"}}},
		}}),
	}}
	for _, name := range []string{
		api.ServicePut, api.ServiceDelete, api.ServiceTokenAdd, api.ServiceTokenRevoke, api.TunnelNodeDrain, api.TunnelNodeRemove,
		api.TunnelClientKick, api.TunnelClientDelete, api.TunnelClientRotate, api.TunnelClientPrune, api.TransferAdd, api.TransferDelete,
	} {
		f.handlers[name] = say(api.Written{Index: 42, ID: "t3"})
	}
	return f
}

func (f *fake) run(line string) outcome {
	return run{fake: f, env: map[string]string{"S": "hunter2"}}.do(strings.Fields(line)...)
}

// TestRelayCommands holds each command's writes and output to a transcript.
func TestRelayCommands(t *testing.T) {
	for _, format := range []string{printer.Table, printer.JSON} {
		golden(t, filepath.Join(format, "relays.txt"), transcript(relays, format, []string{
			"service list", "service show web", "service put new --host db:3306 --no-token", "service delete web",
			"service token add web --id billing --token-ref ${env:S}", "service token revoke web t2", "service token revoke web t2 --cut",
			"node list", "node drain p2", "node drain p1 --wait 1ms", "node drain p1 --undo", "node forget p2",
			"client list", "client show OFFICE", "client kick OFFICE", "client delete OFFICE", "client rotate-token OFFICE --overlap 1m", "client prune --offline 1h",
			"transfer list", "transfer delete ssh",
			"transfer add ssh --client LAPTOP --listen 127.0.0.1:2222 --tunnel OFFICE --auth-code-ref ${env:S} --target 127.0.0.1:22 --plain",
			"transfer add wiki --type http --host wiki.example.com --tunnel OFFICE --auth-code-ref ${env:S} --target 10.1.0.8:80",
		}))
	}
}

// transcript runs each line against new keepers. The table format also shows the writes.
func transcript(keepers func() *fake, format string, lines []string) string {
	var b strings.Builder
	for _, line := range lines {
		f := keepers()
		got := f.run(line + " -o " + format)
		fmt.Fprintf(&b, "$ %s (exit %d)\n", line, got.code)
		for _, c := range f.calls {
			if c.Write && format == printer.Table {
				fmt.Fprintf(&b, "> %s %s\n", c.Name, c.Body)
			}
		}
		fmt.Fprintln(&b, got.out+got.err)
	}
	return b.String()
}

func TestRelayMistakesChangeNothing(t *testing.T) {
	const transfer = "transfer add x --tunnel OFFICE --auth-code-ref "
	for line, code := range map[string]int{
		"service put new":                                               ExitBadInput,
		"service put web --host http://db":                              ExitUsage,
		"service put web --host fd00::6:80":                             ExitUsage,
		"service put web --bandwidth 10Mb":                              ExitUsage,
		"service put web --bandwidth 0.1B":                              ExitUsage,
		"service put web --idle-timeout 1us":                            ExitUsage,
		"service put web --no-token --token-ref ${env:S}":               ExitUsage,
		"service put web --token-ref hunter2":                           ExitBadInput,
		"service token add web --token-ref=":                            ExitBadInput,
		"service dial web":                                              ExitUsage,
		"service dial web --proxy p1":                                   ExitUsage,
		transfer + "${env:S} --host a.test --target db:1":               ExitUsage,
		transfer + "${env:S} --port 1 --port 2 --target db:1":           ExitUsage,
		transfer + "${env:S} --type tls --host a --host b --target d:1": ExitUsage,
		transfer + "${env:S} --type ftp":                                ExitUsage,
		transfer + "hunter2 --type tls --host a.test --target d:1":      ExitBadInput,
	} {
		f := relays()
		got := f.run(line)
		if got.code != code || strings.Contains(got.err, "hunter2") || len(f.calls) > 0 && f.calls[len(f.calls)-1].Write {
			t.Errorf("%s: exit %d, want %d: %s%v", line, got.code, code, got.err, f.calls)
		}
	}
}

func servicePutOf(t *testing.T, f *fake, flags string) (request api.ServicePutRequest, answer struct{ Result, TokenID, Token, Warning string }) {
	t.Helper()
	got := f.run("-o json service put " + flags)
	if len(f.calls) != 2 || json.Unmarshal([]byte(f.calls[1].Body), &request) != nil || json.Unmarshal([]byte(got.out), &answer) != nil {
		t.Fatalf("%+v after %v", got, f.calls)
	}
	return request, answer
}

func TestServicePutKeepsWhatIsNotGiven(t *testing.T) {
	got, _ := servicePutOf(t, relays(), "web --bandwidth 80Mbit --max-connections 0")
	want := api.ServicePutRequest{ServiceSpec: webService.ServiceSpec, IfIndex: &webService.Index}
	want.BytesPerSecond, want.MaxConnections = 10_000_000, 0
	if !reflect.DeepEqual(got, want) {
		t.Errorf("sent %+v, want %+v", got, want)
	}
}

func TestAMadeTokenIsNeverLost(t *testing.T) {
	for result, keepers := range map[string]handler{"created": say(api.Written{}), "possibly created": refuse(api.OutcomeUnknown, "no answer")} {
		f := relays()
		f.handlers[api.ServicePut] = keepers
		request, answer := servicePutOf(t, f, "new --host db:3306")
		if answer.Result != result || len(answer.Token) < 26 || !bytes.Equal(request.TokenDigest, api.Digest(answer.Token)) || request.Open || *request.IfIndex != 0 {
			t.Errorf("sent %+v, printed %+v", request, answer)
		}
	}
}

func TestRotationWaitsThroughAnElection(t *testing.T) {
	f := relays()
	answers := []handler{say(api.TunnelClient{Rotating: true}), refuse(api.NoLeader, "no leader"), say(officeClient)}
	f.handlers[api.TunnelClientShow] = func(body []byte) (any, error) {
		defer func() { answers = answers[1:] }()
		return answers[0](body)
	}
	if got := f.run("client rotate-token OFFICE --wait 1m"); got.code != ExitOK || len(answers) > 0 {
		t.Errorf("%+v with %d answers left", got, len(answers))
	}
}
