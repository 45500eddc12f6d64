package position

import "fmt"

// Series returns the major and minor number of a server's version, or nil. The series limits who can take a server's transactions.
func Series(version string) []int {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return nil
	}
	return []int{major, minor}
}
