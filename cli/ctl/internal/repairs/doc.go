// Package repairs is "zeroctl repair". Packages groups, hosts and users make the repairs.
package repairs
