package api

// AdoptGTIDs is an agent's request to the leader. A FLUSH on a MySQL replica takes a GTID that the primary lacks. The
// replica's agent proves that it was a FLUSH, and asks the primary to adopt the GTID. The answer is empty, and the request
// is safe to repeat.
const AdoptGTIDs = "AdoptGTIDs"

// AdoptDatasource passes AdoptGTIDs on to the primary's agent, which commits an empty transaction for each GTID.
const AdoptDatasource = "AdoptDatasource"

// AdoptRequest is the body of AdoptGTIDs and of AdoptDatasource.
type AdoptRequest struct {
	GTIDs string `json:"gtids"` // a MySQL set
}
