package secrets_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zerokeeper/zero/cluster/keeper/internal/keepertest"
	"github.com/zerokeeper/zero/jepsen/testkit/simnet"
	"github.com/zerokeeper/zero/transport/api"
)

const oneRound = 900 * time.Millisecond

func TestRotationOutlivesLeadersAndWaitsForHosts(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		first := must(s.Rotate(t.Context()))
		keepertest.WantCode(t, "deleting the record", s.MayDelete("rotation"), api.Conflict)
		for _, step := range []api.PasswordStep{api.PasswordsAccept, api.PasswordsUse, api.PasswordsReconnect, api.PasswordsDiscard} {
			s.b.off = true
			var term sync.WaitGroup
			term.Go(func() { s.lead(2 * oneRound) })
			time.Sleep(oneRound) // simulated
			now := must(s.Rotate(t.Context()))
			if now.Generation != first.Generation || now.Step != step || !strings.Contains(fmt.Sprint(now.Waits), "b:1: its agent is silent") {
				t.Errorf("%+v, want it to wait at %s", now, step)
			}
			term.Wait()
			s.b.off = false
			s.lead(oneRound)
		}
		s.rotated()

		s.b = newServer()
		s.b.life = "on an empty volume"
		s.lead(oneRound)
		s.rotated()
	})
}

func TestRotationIsRefusedBeforeAnyChange(t *testing.T) {
	for says, spoil := range map[string]func(*site){
		"b:1: its release of zero is too old":      func(s *site) { s.b.Source = "" },
		"proxy p1: its release of zero is too old": func(s *site) { s.oldProxy = true },
		"keeper k1 is too old":                     func(s *site) { s.level = 19 },
		"kept by hand":                             func(s *site) { s.b.Source = api.PasswordsByHand },
		"its agent is silent":                      func(s *site) { s.b.off = true },
		"the keepers do not carry": func(s *site) {
			s.operator(api.OK, api.ConfigPush, api.ConfigPushRequest{Content: configuration("${file:/etc/zero/probe}"), WaitMS: 1})
		},
	} {
		simnet.Bubble(t, func(t *testing.T) {
			s := newSite(t)
			spoil(s)
			_, err := s.Rotate(t.Context())
			s.lead(oneRound)
			if err == nil || !strings.Contains(err.Error(), says) || len(s.a.accepts) != 2 {
				t.Errorf("%v, want %q; a server accepts %v", err, says, s.a.accepts)
			}
		})
	}
}

func TestRestoredKeepersRotateByThemselves(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		unknown := api.PasswordOrder{Generation: 5, Step: api.PasswordsDiscard, Replication: "later", Probe: "later probe"}
		s.a.obey(unknown)
		s.b.obey(unknown)
		s.probe = unknown.Probe
		s.lead(5 * oneRound)
		s.rotated()
	})
}

func TestDeletionIsNoticed(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s := newSite(t)
		s.operator(api.OK, api.SecretDelete, api.SecretRequest{Name: "g.replication"})
		if found := s.Findings(); len(found) != 1 || !strings.Contains(found[0].Text, "g.replication") {
			t.Errorf("findings: %+v", found)
		}
		must(s.Rotate(t.Context()))
		s.lead(4 * oneRound)
		s.rotated()
		if found := s.Findings(); len(found) > 0 {
			t.Errorf("after the remedy: %+v", found)
		}
	})
}

func TestCloneGetsTheAdministratorOfALostDonor(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s, login := newSite(t), api.AdminLogin{User: "root", Password: "adopted"}
		s.a.root, s.a.knows = login, login
		s.lead(oneRound)
		s.a.off, s.b.root = true, login
		s.lead(oneRound)
		if s.b.knows != login {
			t.Errorf("the clone's agent has %+v", s.b.knows)
		}
	})
}

func TestProxyGetsNoPrivilegedSecret(t *testing.T) {
	simnet.Bubble(t, func(t *testing.T) {
		s, login := newSite(t), api.AdminLogin{User: "root", Password: "adopted"}
		s.a.root, s.a.knows = login, login
		receiver := api.ReceiverSecretPrefix + "pager"
		s.operator(api.OK, api.SecretCreate, api.Secret{Name: receiver})
		next := fmt.Sprint("rotation.next.", must(s.Rotate(t.Context())).Generation, ".")
		s.lead(1400 * time.Millisecond) // the new passwords have both names

		names := []string{"g.agent", "g.replication", "g.admin", "g.tls", receiver, next + "g.agent", next + "g.replication"}
		text := configuration(carried+"probe}") + "users:\n"
		for i, name := range names {
			text += fmt.Sprintf("  - name: u%d\n    host_group: g\n    password: %s%s}\n", i, carried, name)
		}
		s.operator(api.OK, api.ConfigPush, api.ConfigPushRequest{Content: text, WaitMS: 1})
		proxy := s.rig.as(api.Identity{Role: api.RoleProxy, Cluster: "shop"})
		for _, name := range names {
			s.operator(api.OK, api.SecretGet, api.SecretRequest{Name: name})
			proxy(api.KeyMissing, api.SecretGet, api.SecretRequest{Name: name})
		}
		proxy(api.OK, api.SecretGet, api.SecretRequest{Name: api.ProbeSecret})
		for _, request := range []string{api.SecretList, api.SecretRotate, api.SecretRecover} {
			proxy(api.Forbidden, request, struct{}{})
		}
	})
}
