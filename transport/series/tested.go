package series

import (
	"regexp"
	"slices"
	"strings"
)

// tested are the series that zero's tests run on. .ci/servers.sh gets their servers.
var tested = []string{"MariaDB 10.11", "MariaDB 11.8", "MySQL 8.0", "MySQL 8.4", "MySQL 9.6", "MySQL 9.7"}

var majorMinor = regexp.MustCompile(`^\d+\.\d+`)

// Untested returns the series of a server's @@version, such as "MariaDB 12.3", if zero's tests have not run on it.
// It returns "" for a tested series, and for an unknown version.
func Untested(version string) string {
	flavor, number := "MySQL ", majorMinor.FindString(version)
	if strings.Contains(strings.ToLower(version), "mariadb") {
		flavor = "MariaDB "
	}
	if number == "" || slices.Contains(tested, flavor+number) {
		return ""
	}
	return flavor + number
}
