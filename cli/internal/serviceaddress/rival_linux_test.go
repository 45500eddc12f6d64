package serviceaddress

import (
	"errors"
	"net/netip"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestAddressOfARivalIsFreeOnlyAfterLongSilence(t *testing.T) {
	ip, friend := netip.MustParseAddr("10.0.0.100"), claim{netip.MustParseAddr("10.0.0.2"), mac{2}}
	answer, client := claim{ip, mac{9}}, claim{netip.MustParseAddr("10.0.0.7"), mac{7}}
	const s = time.Second
	type frames map[time.Duration]claim
	for name, test := range map[string]struct {
		frames frames
		free   time.Duration
	}{
		"nobody":                          {nil, quietAtFirst},
		"a peer that is recognized later": {frames{s: {ip, friend.mac}, 2 * s: friend}, s + quietAtFirst},
		"a gap of the link":               {frames{s: answer, s + tick: client}, s + quietAlone},
		"a gap that a peer shares":        {frames{s: answer, 9 * s: friend}, s + quietAlone},
		"a gap that ends":                 {frames{s: answer, 30*s - tick: client, 30 * s: answer}, 30*s + quietAlone},
		"a rival that is switched off":    {frames{s: answer, 9 * s: client}, s + quietOnLink},
	} {
		r, now := rival{friends: map[mac]bool{}}, time.Duration(0)
		for !r.isGone() {
			now += tick
			var claims []claim
			if c, ok := test.frames[now]; ok {
				claims = append(claims, c)
			}
			r.hear(ip, peers{friend.ip: {known: knownFor}}, claims)
		}
		if now != test.free {
			t.Errorf("%s: the address is free after %s, want %s", name, now, test.free)
		}
	}
}

func TestHolderHearsASecondHolder(t *testing.T) {
	runtime.LockOSThread() // for good: the thread ends with the test, and its network with it
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		t.Skipf("NOT TESTED: a network namespace needs root: %v", err)
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ip := func(lines ...string) {
		t.Helper()
		for _, line := range lines {
			_, err := ipCommand(strings.Fields(line)...)
			must(err)
		}
	}
	hold := func(device, n string) {
		ip("link set "+device+" address 02:00:00:00:00:0"+n+" up", "address add 10.0.0."+n+"/24 dev "+device, "address add 10.0.0.100/32 dev "+device,
			"address add fd00::"+n+"/64 nodad dev "+device, "address add fd00::100/128 nodad dev "+device)
	}
	here, err := os.Open("/proc/thread-self/ns/net")
	must(errors.Join(err, unix.Unshare(unix.CLONE_NEWNET)))
	defer here.Close()
	there, err := os.Open("/proc/thread-self/ns/net")
	must(err)
	defer there.Close()
	ip("link add far type veth peer name near netns /proc/" + strconv.Itoa(os.Getpid()) + "/fd/" + strconv.Itoa(int(here.Fd())))
	hold("far", "2")
	must(unix.Setns(int(here.Fd()), unix.CLONE_NEWNET))
	hold("near", "1")
	for _, prefix := range []string{"10.0.0.", "fd00::"} {
		var n neighbours
		_, err := n.open(seat{"near", netip.MustParseAddr(prefix + "1")})
		must(err)
		want := claim{netip.MustParseAddr(prefix + "100"), mac{2, 5: 2}}
		for end := time.Now().Add(30 * time.Second); !slices.Contains(n.claims(), want); {
			if err := n.ask(want.ip, nil); time.Now().After(end) {
				t.Fatalf("nobody answers for %s: %v", want.ip, err)
			}
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(n.fd), Events: unix.POLLIN}}, int(tick.Milliseconds())) // the loop looks again
		}
		must(n.close())
	}
}

func FuzzDecodeClaim(f *testing.F) {
	for _, ip := range []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("fd00::1")} {
		packet, _ := claim{ip, mac{2}}.request(ip.Next())
		f.Add(packet)
	}
	f.Fuzz(func(t *testing.T, packet []byte) {
		c, ok := decodeClaim(packet, mac{2})
		if !ok {
			return
		}
		packet, _ = c.request(c.ip)
		if again, _ := decodeClaim(packet, c.mac); again != c {
			t.Errorf("%v is read back as %v", c, again)
		}
	})
}
