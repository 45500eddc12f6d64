package setup

import (
	"fmt"

	"github.com/zerokeeper/zero/cli/internal/confedit"
	"github.com/zerokeeper/zero/cli/internal/dbserver"
	"github.com/zerokeeper/zero/cli/internal/proxysecrets"
	"github.com/zerokeeper/zero/transport/api"
)

// baseEdition has the defaults that every fleet of setup began with, also before the key existed.
const baseEdition = 1

// firstConfiguration is the text of a cluster that has none. Older keepers may refuse the edition, so they get the
// keys of baseEdition.
func (v view) firstConfiguration(cluster string, g confedit.Group, edition int) (string, error) {
	defaults := confedit.RaiseEdition(edition)
	if v.hasOlderKeeper() {
		defaults = confedit.SpellOutEdition(baseEdition)
	}
	return defaults(bareConfiguration(cluster, g))
}

func bareConfiguration(cluster string, g confedit.Group) string {
	return fmt.Sprintf(`basic:
  config_name: %s
  user: %s
  password: %s
host_groups:
  - name: %q
    flavor: %s
    write:
      - %q
`, cluster, dbserver.ProbeUser, proxysecrets.Ref(api.ProbeSecret), g.Name, g.Flavor, g.Servers[0])
}
