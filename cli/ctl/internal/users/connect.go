package users

import (
	"cmp"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/zerokeeper/zero/cli/ctl/internal/lists"
	"github.com/zerokeeper/zero/cli/ctl/internal/text"
	"github.com/zerokeeper/zero/transport/api"
)

// connectionStrings have no password, so that they can go into a ticket or a repository.
type connectionStrings struct {
	Addresses []string `json:"addresses"`
	URL       string   `json:"url"`
	JDBC      string   `json:"jdbc"`
	PDO       string   `json:"pdo"`
	CLI       string   `json:"cli"`

	// Readers are the addresses for read-only sessions.
	Readers []string `json:"readers,omitempty"`

	limitsQueries bool
}

// entrances returns where applications connect: the service address, or else what is in front of the proxies, or else those.
func entrances(serviceAddress string, proxies []api.Proxy) []string {
	if one := cmp.Or(serviceAddress, cmp.Or(lists.Map(proxies, func(p api.Proxy) string { return p.Behind })...)); one != "" {
		return []string{one}
	}
	var up, away, loopback []string
	for _, p := range proxies {
		switch host, _, _ := net.SplitHostPort(p.Address); {
		case p.InstanceOf != "":
		case net.ParseIP(host).IsLoopback():
			loopback = append(loopback, p.Address)
		case p.Connected:
			up = append(up, p.Address)
		default:
			away = append(away, p.Address)
		}
	}
	if len(up)+len(away) == 0 {
		return slices.Compact(loopback)
	}
	return append(up, away...)
}

// readerEntrances returns the reader port at each of the entrances. Behind a load balancer that port is unknown.
func readerEntrances(addresses []string, proxies []api.Proxy) (readers []string) {
	for _, address := range addresses {
		i := slices.IndexFunc(proxies, func(p api.Proxy) bool { return p.Address == address })
		if i < 0 { // the service address
			i = slices.IndexFunc(proxies, func(p api.Proxy) bool {
				return p.ReaderPort != 0 && p.ServiceAddress != nil && p.ServiceAddress.Address == address
			})
		}
		if host, _, _ := net.SplitHostPort(address); i >= 0 && proxies[i].ReaderPort != 0 {
			readers = append(readers, net.JoinHostPort(host, strconv.Itoa(proxies[i].ReaderPort)))
		}
	}
	return readers
}

// connectTo returns nil without an address. client is mariadb or mysql.
func connectTo(addresses []string, client, user, database string) *connectionStrings {
	host, port, err := net.SplitHostPort(cmp.Or(addresses...))
	if err != nil {
		return nil
	}
	c := &connectionStrings{
		Addresses: addresses,
		URL:       (&url.URL{Scheme: "mysql", User: url.UserPassword(user, "PASSWORD"), Host: addresses[0], Path: "/" + database}).String(),
		PDO:       "mysql:host=" + strings.TrimSuffix(addresses[0], ":"+port) + ";port=" + port,
	}
	// A host that dies closes no connection. Keepalives notice that, and limit no query. MySQL's connector cannot set their times.
	mode, options := "", "&connectTimeout=2000&tcpKeepIdle=5&tcpKeepInterval=2&tcpKeepCount=10"
	if c.limitsQueries = client == api.FlavorMySQL; c.limitsQueries {
		options = "&connectTimeout=2000&socketTimeout=120000"
	}
	switch {
	case len(addresses) == 1:
		options = strings.Replace(options, "connectTimeout=2000", "connectTimeout=10000", 1) // outlasts a move of the address
	case client == api.FlavorMySQL:
		options += "&failOverReadOnly=false"
	default:
		mode = "sequential:"
	}
	c.JDBC = "jdbc:" + client + ":" + mode + "//" + strings.Join(addresses, ",") + "/" + url.PathEscape(database) + "?user=" + url.QueryEscape(user) + options
	words := []string{client, "--host=" + host, "--port=" + port, "--user=" + user, "--password"}
	if database != "" {
		words = append(words, "--database="+database)
		c.PDO += ";dbname=" + strings.ReplaceAll(database, ";", ";;")
	}
	c.CLI = strings.Join(lists.Map(words, shellWord), " ")
	return c
}

var bareWord = regexp.MustCompile(`^[\w.:=-]+$`)

func shellWord(word string) string {
	if bareWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

func (c *connectionStrings) show(t *text.Writer) {
	t.Line("")
	for _, line := range []string{"URL   " + c.URL, "JDBC  " + c.JDBC, "PDO   " + c.PDO, "CLI   " + c.CLI} {
		t.Raw(text.Printable(line, false) + "\n") // unwrapped, for copying
	}
	if len(c.Readers) > 0 {
		t.Raw("READ  " + strings.Join(c.Readers, ",") + "\n")
		t.Line("READ is the reader endpoint: the same account, read-only, on a replica that lags by at most 5 s.")
	}
	if c.limitsQueries {
		t.Line("JDBC's socketTimeout ends a wait for a dead host, and also a query of over 2 minutes. With the next setting you can leave it out.")
	}
	t.Line("Other clients notice a dead host by TCP keepalives: set net.ipv4.tcp_keepalive_time=10 and tcp_keepalive_intvl=2 with sysctl on their hosts.")
	if len(c.Addresses) > 1 {
		t.Line("Only JDBC goes on to another proxy. `zeroctl setup --service-address IP` gives all clients a virtual IP that outlives a host.")
	}
}
