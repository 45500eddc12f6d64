package site

import "github.com/zerokeeper/zero/transport/api"

// PermitClone has an agent give one clone to the other site. It has no body, and is answered with a Donor's Token.
const PermitClone = api.SitePermitClone

// ClonePrefix begins the connection from an agent of the other site to a Donor.
const ClonePrefix = "ZCLS"

// Donor is a server of the other site that may give one clone to this site.
type Donor struct {
	Address string `json:"address"`
	Listen  string `json:"listen"` // of its agent
	Token   string `json:"token"`  // a secret that opens one connection, within minutes
}
