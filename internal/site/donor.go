package site

// Donor is a server of the other site that may give one clone to this site.
type Donor struct {
	Address string `json:"address"`
}
