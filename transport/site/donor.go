package site

// ClonePrefix begins the connection from an agent of the other site to a Donor.
const ClonePrefix = "ZCLS"

// Donor is a server of the other site that may give one clone to this site. Its agent answers api.SitePermitClone, which
// has no body, with the Token.
type Donor struct {
	Address string `json:"address"`
	Listen  string `json:"listen"` // of its agent
	Token   string `json:"token"`  // a secret that opens one connection, within minutes
}
