package users

import (
	"cmp"
	"net"
	"net/url"
	"regexp"
	"slices"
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
	mode, options := "", ""
	switch {
	case len(addresses) == 1:
	case client == api.FlavorMySQL:
		options = "&connectTimeout=2000&failOverReadOnly=false"
	default:
		mode, options = "sequential:", "&connectTimeout=2000"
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
	if len(c.Addresses) > 1 {
		t.Line("Only JDBC goes on to another proxy. `zeroctl setup --service-address IP` gives all clients one address that outlives a host.")
	}
}
