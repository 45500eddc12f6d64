package api

// Replacement describes the committed lossless failover that replaced a MySQL primary (R45).
type Replacement struct {
	Generation uint64 `json:"generation"`
	// Received is all that the semi-sync replicas had when they stopped receiving, and so covers every acknowledged write.
	Received string `json:"received"`
	// AskedAll means that every other server of the group was such a replica, so none has more than Received.
	AskedAll bool `json:"askedAll,omitempty"`
}
