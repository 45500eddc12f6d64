package view

import "github.com/zerokeeper/zero/transport/api"

// Apart words the reason for which a server is outside the semi-sync set.
func Apart(reason string) string {
	switch reason {
	case api.ApartHandsOff:
		return "maintenance mode"
	case api.ApartObserver:
		return "read replica"
	}
	return reason
}
