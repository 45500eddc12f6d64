package relays

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/jepsen/fleet"
	"github.com/zerokeeper/zero/jepsen/testkit"
)

// curl ignores the user's settings and proxies.
const curl = "curl -q -sS --noproxy '*' -m 100"

const nginxConfig = `daemon off; master_process off; user root; pid nginx.pid; error_log stderr notice;
events {}
http {
	access_log off; root ..; client_max_body_size 0; keepalive_requests 100000;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	ssl_certificate cert.pem; ssl_certificate_key key.pem;
	server {
		listen 80; listen 81; listen 82 proxy_protocol; listen 443 ssl;
		dav_methods PUT;
		location = /port { return 200 "$server_port "; }
		location = /source { return 200 "$proxy_protocol_addr$http_x_forwarded_for"; }
	}
}`

// startNginx serves the lab's directory at the plant.
func (l lab) startNginx() {
	cert := testkit.Issue(l, testkit.CertificateConfig{Name: "secure.test", Hosts: []string{"secure.test"}})
	l.must(cert.Write(l.path("cert.pem"), l.path("key.pem")))
	l.startServer(80, "nginx", "-e", "stderr", "-p", l.path("nginx"), "-c", l.write("nginx.conf", nginxConfig))
}

func (l lab) startServer(port int, program string, args ...string) {
	l.Helper()
	p := l.start(plant, program, program, args...)
	await(l.T, func() error {
		c, err := door{address: l.at(plant, port)}.open(l.Context())
		if err != nil {
			return fmt.Errorf("%w: %s", err, p.LogTail(5))
		}
		return c.Close()
	})
}

func (l lab) startSSH() {
	l.sh("ssh-keygen -qt ed25519 -N '' -f id; echo plant $(cat id.pub) >known_hosts")
	l.write("ssh_config", "User lab\nIdentityFile id\nIdentityAgent none\nHostKeyAlias plant\nUserKnownHostsFile known_hosts\n"+
		"BatchMode yes\nKexAlgorithms curve25519-sha256\nCiphers aes128-gcm@openssh.com\n")
	l.startServer(22, "sshd", "-De", "-f", l.write("sshd_config", fmt.Sprintf(
		"HostKey %s\nAuthorizedKeysFile %[1]s.pub\nAuthenticationMethods publickey\nStrictModes no\nPidFile none\nSubsystem sftp internal-sftp\n",
		l.path("id"))))
}

func (l lab) split(address string) (host, port string) {
	host, port, err := net.SplitHostPort(address)
	l.must(err)
	return host, port
}

// received is the receiver's total in a report of iperf3.
type received struct {
	Bytes float64
	Rate  float64 `json:"bits_per_second"`
}

// iperf runs iperf3 against a new server.
func (l lab) iperf(via route, flags string) received {
	l.Helper()
	target := newPort()
	l.logged(l.start(plant, unique("iperf"), "iperf3", "-s", "--forceflush", "-p", strconv.Itoa(target)), "listening")
	host, port := l.split(via(l, target))
	program := "iperf3"
	if strings.Contains(flags, "--bidir") { // iperf3 tells its directions apart by the order of two connections, which no relay keeps
		program = "strace -fo /dev/null --seccomp-bpf -e trace=connect -e inject=connect:delay_enter=300ms iperf3"
	}
	report := decode[struct {
		Error string
		End   struct {
			Sum received `json:"sum_received"`
		}
	}](l, l.sh("%s -J -c %s -p %s %s", program, host, port, flags))
	l.must(expect(report.Error == "" && report.End.Sum.Bytes > 0, "iperf3 %s: %+v", flags, report))
	l.Logf("iperf3 %s: %.1f Mbit/s", flags, report.End.Sum.Rate/1e6)
	return report.End.Sum
}

func TestUnmodifiedTools(t *testing.T) {
	fleet.Variant(t, "TestStreams")
	l := newLab(t).startClients()
	l.sh("openssl rand -out blob %d", size(8<<20, 1<<30))
	l.startNginx()
	l.startSSH()
	l.startServer(6379, "redis-server", "--save", "", "--protected-mode", "no")
	for name, via := range routes {
		l.run(name+"/curl", func(l lab) { useCurl(l, via(l, 80)) })
		l.run(name+"/redis", func(l lab) { useRedis(l, via(l, 6379)) })
		l.run(name+"/ssh", func(l lab) { useSSH(l, via(l, 22)) })
		l.run(name+"/nc", func(l lab) {
			host, port := l.split(via(l, l.echo()))
			l.equal("the answer after the half-close", l.sh("printf x | nc.openbsd -N %s %s", host, port), "x")
		})
		l.run(name+"/iperf3", func(l lab) {
			for _, flags := range size([]string{"-n 16M -P 8 -R"}, []string{"-t 1", "-t 1 -P 8", "-t 1 -R", "-t 1 --bidir"}) {
				l.iperf(via, flags)
			}
		})
	}
	l.run("ProxyCommand", func(l lab) {
		s := l.service(22)
		script := l.write("via", fmt.Sprintf("exec %q/zeroctl service dial %s --proxy %s --token-ref '%s'",
			l.bin, s.Service, l.at(n3, fleet.FramePort), l.ref(s.Service, s.Token)))
		l.equal("the output", l.sh("echo hello | ssh -F ssh_config -o 'ProxyCommand sh %s' plant cat", script), "hello")
	})
}

func useCurl(l lab, address string) {
	l.sh("%s -f %s/blob | cmp - blob", curl, address)
	l.sh("%s -fT blob %s/copy; cmp copy blob; rm copy", curl, address)
	l.sh("cat blob | %s -fT - %s/copy; cmp copy blob; rm copy", curl, address)
	n := size(100, 10000)
	answers := l.sh("%s -f -w '%%{num_connects},' '%s/port?[1-%d]'", curl, address, n)
	l.must(expect(answers == "80 1,"+strings.Repeat("80 0,", n-1), "%d requests did not share one connection: %.200s", n, answers))
}

func useRedis(l lab, address string) {
	host, port := l.split(address)
	key, n := unique("counter"), size(1600, 160000)
	l.sh("redis-benchmark -h %s -p %s -c 1 -P 16 -n %d incr %s", host, port, n, key)
	l.equal("the counter", l.sh("redis-cli -h %s -p %s get %s", host, port, key), strconv.Itoa(n))
}

func useSSH(l lab, address string) {
	host, port := l.split(address)
	options := "-F ssh_config -o HostName=" + host + " -o Port=" + port
	l.sh("tar c blob | ssh %s plant cat | tar xO | cmp - blob", options)
	if *long {
		l.sh("echo 'tty; exit' | ssh -tt %s plant | grep /dev/pts", options)
		l.sh("scp %s blob plant:$PWD/copy; cmp copy blob; rm copy", options)
		l.sh("rsync -e 'ssh %s' plant:$PWD/blob copy; cmp copy blob; rm copy", options)
	}
}
