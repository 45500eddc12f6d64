package relays

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/suites/hosts"
	"github.com/zerokeeper/zero/transport/api"
)

// homeHosts are the hosts of the manual's pages. Only the router connects home to the others.
var homeHosts = map[string]int{"vps": 0, "router": 1, "home": 2, "laptop": 3, "k2": 4, "k3": 5}

// reader types pages of the manual. Each host has its own network and home directory.
type reader struct {
	lab
	pages []*hosts.Page
}

func TestHomePage(t *testing.T) {
	r := newReader(t, "extras/tunnels.md")
	first := r.section("Reach your home machine's ssh", 4)
	vps := r.keep(first[0], "the node is online")
	r.refused("vps", "zeroctl client list", "closed")
	r.refused("laptop", "zeroctl tunnel run --dir stranger --node vps.example.com:4885", "closed")
	r.refused("laptop", "zeroctl --keepers vps.example.com:7001 --timeout 1s client list", "refused")
	r.keep(first[1], "online at")
	r.enter(first[2])
	r.enter(first[3])

	await(t, func() error {
		_, err := r.try("vps", "zeroctl --identity zero/operator.pem status")
		return err
	})
	clients := decode[api.TunnelClientListAnswer](r.lab, r.as("vps", "zeroctl --identity zero/operator.pem client list -o json")).Clients
	r.must(expect(len(clients) == 1 && clients[0].Login != nil, "the clients are %+v", clients))
	r.must(expect(strings.HasPrefix(clients[0].Login.RemoteAddr, r.ip("router")+":"), "home has not passed the NAT: %+v", clients[0].Login))
	r.logged(vps, "transfer=ssh visitor="+r.ip("laptop")+":")

	shown := decode[struct{ TunnelID, AuthCode string }](r.lab, r.as("home", "zeroctl tunnel show --dir ~/.zero -o json"))
	r.write("laptop/home.code", strings.ToLower(shown.AuthCode)+"\n")
	user := func(b *hosts.Block) *hosts.Block {
		b.Script = strings.ReplaceAll(b.Script, "48151623", shown.TunnelID)
		return b
	}
	r.enter(user(r.section("With ssh", 1)[0]))
	local := r.section("With any other program", 2)
	r.keep(user(local[0]), "listening on")
	r.enter(local[1])

	r.must(vps.Kill())
	vps = r.keep(first[0], "the node is online")
	r.recovers(first[3], local[1])

	r.must(vps.Stop(r.Context()))
	growth := r.section("Growing into a fleet", 5)
	vps = r.keep(growth[0], "the node is online")
	r.keep(growth[1], "the node is online")
	r.keep(growth[2], "the node is online")
	r.enter(growth[3])
	await(t, func() error { // a client learns of a node a moment after that node is online
		known := r.as("home", "cat ~/.zero/client.json")
		return expect(strings.Contains(known, r.ip("k2")) && strings.Contains(known, r.ip("k3")), "home knows not all nodes")
	})
	r.recovers(local[1])
	r.must(vps.Kill())
	r.recovers(growth[4], local[1])

	for _, page := range r.pages {
		for _, b := range page.Untyped() {
			t.Errorf("%s was not typed", b)
		}
	}
	found, err := r.fleet.RunInput(r.Context(), shown.AuthCode, "sh", "-c", "grep -rilFf- *.log vps k2 k3")
	r.must(expect(err == nil && found.Code == 1, "the search for the auth code in clear: %+v, %v", found, err))
}

func newReader(t *testing.T, pages ...string) reader {
	if !*long {
		t.Parallel()
	}
	r := reader{lab: lab{t, &site{fleet: fleet.ForTest(t, fleet.Options{Cost: fleet.Light, Hosts: len(homeHosts)})}}}
	var err error
	r.bin, err = r.fleet.BinDir(t.Context())
	r.must(err)
	for _, name := range pages {
		page, err := hosts.ReadPage("../../../docs/" + name)
		r.must(err)
		r.pages = append(r.pages, page)
	}
	r.sh("mkdir tools vps home laptop k2 k3")
	r.hideHome()
	r.startSSHDs()
	return r
}

func (r reader) ip(host string) string { return r.fleet.Host(homeHosts[host]).IP() }

func (r reader) namespace(host string) string { return r.fleet.Host(homeHosts[host]).Namespace() }

// hideHome moves home into a private network, whose router masquerades it.
func (r reader) hideHome() {
	r.shAt(homeHosts["home"], `for link in $(ip -o link | awk -F'[:@ ]+' '$2 != "lo" {print $2}'); do ip link set $link down; done`)
	r.shAt(homeHosts["router"], "ip link add lan type veth peer name lan netns "+r.namespace("home")+
		"; ip address add 192.168.1.1/24 dev lan; ip link set lan up; echo 1 >/proc/sys/net/ipv4/ip_forward")
	r.shAt(homeHosts["home"], "ip address add 192.168.1.2/24 dev lan; ip link set lan up; ip route add default via 192.168.1.1")
	space, err := os.Open(r.namespace("router"))
	r.must(err)
	defer space.Close()
	rules, err := nftables.New(nftables.WithNetNSFd(int(space.Fd())))
	r.must(err)
	table := rules.AddTable(&nftables.Table{Family: nftables.TableFamilyIPv4, Name: "nat"})
	chain := rules.AddChain(&nftables.Chain{
		Table: table, Name: "out", Type: nftables.ChainTypeNAT, Hooknum: nftables.ChainHookPostrouting, Priority: nftables.ChainPriorityNATSource,
	})
	rules.AddRule(&nftables.Rule{Table: table, Chain: chain, Exprs: []expr.Any{&expr.Masq{}}})
	r.must(rules.Flush())
}

// startSSHDs gives vps and home different host keys, so that a login proves which of them has answered.
func (r reader) startSSHDs() {
	r.sh("for key in id vps/key home/key; do ssh-keygen -qt ed25519 -N '' -f $key; done")
	r.sh("{ echo %s $(cat vps/key.pub); echo 'home,[*]:2222,[*]:2200' $(cat home/key.pub); } >known_hosts", r.ip("vps"))
	config := r.write("ssh_config", fmt.Sprintf("User lab\nIdentityFile %s\nIdentityAgent none\nUserKnownHostsFile %s\nBatchMode yes\n"+
		"KexAlgorithms curve25519-sha256\nConnectTimeout 20\n", r.path("id"), r.path("known_hosts")))
	ssh, err := exec.LookPath("ssh")
	r.must(err)
	r.must(os.Chmod(r.write("tools/ssh", fmt.Sprintf("#!/bin/sh\nexec %s -F %s \"$@\"\n", ssh, config)), 0o700))
	for _, host := range []string{"vps", "home"} {
		sshd := r.start(homeHosts[host], host+"-sshd", "sshd", "-De", "-f", r.write(host+"/sshd_config", fmt.Sprintf(
			"HostKey %s\nAuthorizedKeysFile %s\nAuthenticationMethods publickey\nStrictModes no\nPidFile none\nForceCommand %s eval \"$SSH_ORIGINAL_COMMAND\"\n",
			r.path(host, "key"), r.path("id.pub"), r.login(host))))
		r.logged(sshd, "Server listening")
	}
}

// login is the start of a script that runs in a host's home directory.
func (r reader) login(host string) string {
	return fmt.Sprintf("export HOME=%s PATH=%s:%s:$PATH; unset XDG_CONFIG_HOME ZERO_IDENTITY; cd; ", r.path(host), r.path("tools"), r.bin)
}

// script puts the hosts' addresses in the place of the manual's names.
func (r reader) script(host, text string) string {
	for name := range homeHosts {
		text = strings.ReplaceAll(text, name+".example.com", r.ip(name))
	}
	return r.login(host) + "\n" + text
}

func (r reader) section(heading string, blocks int) []*hosts.Block {
	r.Helper()
	for _, page := range r.pages {
		if found, err := page.Section(heading); err == nil && len(found) == blocks {
			return found
		}
	}
	r.Fatalf("no page has %d blocks of commands below %q", blocks, heading)
	return nil
}

func (r reader) try(host, text string) (string, error) {
	return r.exec("nsenter", "--net="+r.namespace(host), "bash", "-eo", "pipefail", "-c", r.script(host, text))
}

func (r reader) as(host, text string) string {
	r.Helper()
	out, err := r.try(host, text)
	r.must(err)
	return out
}

func (r reader) refused(host, text, reason string) {
	r.Helper()
	_, err := r.try(host, text)
	r.must(expect(err != nil && strings.Contains(err.Error(), reason), "%s: want a refusal with %q, got %v", text, reason, err))
}

// enter types a block that ends.
func (r reader) enter(b *hosts.Block) {
	r.Helper()
	b.Typed = true
	r.as(b.Hosts[0], b.Script)
}

// recovers types blocks until they work, after a fault.
func (r reader) recovers(blocks ...*hosts.Block) {
	r.Helper()
	for _, b := range blocks {
		b.Typed = true
		await(r.T, func() error {
			_, err := r.try(b.Hosts[0], b.Script)
			return err
		})
	}
}

// keep types a block whose last command keeps running, and waits for a text in its output. bash becomes that command.
func (r reader) keep(b *hosts.Block, text string) *fleet.Proc {
	r.Helper()
	b.Typed = true
	host := b.Hosts[0]
	p := r.start(homeHosts[host], unique(host), "bash", "-ec", r.script(host, strings.TrimSpace(b.Script)))
	r.logged(p, text)
	return p
}
