package api

// Requests from an operator to a keeper.
const (
	GroupHandsOff   = "GroupHandsOff"
	GroupRelaxZones = "GroupRelaxZones"
)

// Reasons why a replica is apart: it stays outside the record, acknowledges nothing, and no failover promotes it (R20).
const (
	ApartHandsOff = "hands-off" // an operator has taken the server out of zero's hands
	ApartObserver = "observer"  // the configuration says so
	ApartZone     = "zone"      // the zone rule holds, and the server is not known to be outside the primary's zone
)

// GroupHandsOffRequest takes a replica out of zero's hands, or gives it back. The answer to On comes when the replica has
// left the record, and its agent obeys the hold.
type GroupHandsOffRequest struct {
	HostGroup string `json:"hostGroup"`
	Address   string `json:"address"`
	On        bool   `json:"on"`
	Reason    string `json:"reason,omitempty"` // required with On
	ForMS     int64  `json:"forMs,omitempty"`  // 0: until an operator ends it
}

// GroupRelaxZonesRequest lets replicas in the primary's zone acknowledge despite cross_zone_ack, or ends that.
type GroupRelaxZonesRequest struct {
	HostGroup string `json:"hostGroup"`
	On        bool   `json:"on"`
	Reason    string `json:"reason,omitempty"` // required with On
}
