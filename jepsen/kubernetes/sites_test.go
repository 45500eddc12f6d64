package kubernetes

import (
	"regexp"
	"slices"
	"testing"
)

// siteScene installs a small release whose Services another namespace can use. It returns the flags that name them.
func siteScene(t *testing.T, namespace string) (s *scene, reached []string) {
	s = newScene(t, namespace)
	s.servers, s.proxies = 2, 1
	s.emptyNamespace()
	s.text(s.helm(append([]string{"install", "zero", chart}, labValues("database.replicas=2", "proxy.replicas=1", "site.service.type=ClusterIP")...)...))
	return s, []string{"--keepers-at=zero-site." + namespace + ":7001", "--proxies-at=zero." + namespace + ":3306"}
}

// TestSecondSite moves between two releases whose pods have equal names, and which reach only each other's Services.
func TestSecondSite(t *testing.T) {
	const rows = "SELECT GROUP_CONCAT(n ORDER BY n) FROM moved"
	first, firstAt := siteScene(t, *namespace)
	second, secondAt := siteScene(t, *namespace+"-far")
	first.awaitHealth()
	second.awaitHealth()
	first.exec("CREATE TABLE moved (n INT PRIMARY KEY) SELECT 1 AS n")

	printed := first.text(first.zeroctl(append([]string{"site", "invite", "db"}, firstAt...)...))
	invitation := regexp.MustCompile(`zeroctl site follow db (\S+) (\S+)`).FindStringSubmatch(printed)
	if invitation == nil {
		t.Fatalf("no invitation in %q", printed)
	}
	second.text(second.zeroctl(slices.Concat([]string{"site", "follow", "db", "--yes"}, invitation[1:], secondAt)...))
	far := second.field("service/zero", ".spec.clusterIP")
	first.exec("INSERT moved VALUES (2)")
	first.awaitValue(far, rows, "1,2") // the application keeps the first site's password
	second.upgrade("database.serverSettings.max_connections=222")

	second.text(second.zeroctl("site", "promote", "db", "--yes"))
	_, err := first.open(far).ExecContext(t.Context(), "INSERT moved VALUES (3)")
	first.must(err)
	first.awaitValue("", rows, "1,2,3")
	first.awaitHealth()
	second.upgrade("database.serverSettings.max_connections=223")

	first.text(first.zeroctl("site", "promote", "db", "--yes"))
	first.exec("INSERT moved VALUES (4)")
	first.awaitValue(far, rows, "1,2,3,4")
	second.awaitHealth()
	first.must(removeNamespace(second.namespace))
	first.must(removeNamespace(first.namespace))
}
