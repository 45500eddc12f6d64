package api

import "time"

// Requests from an operator to a keeper.
const (
	ConfigPush     = "ConfigPush"
	ConfigList     = "ConfigList"
	ConfigShow     = "ConfigShow"
	ConfigRollback = "ConfigRollback"
)

// ConfigFetch is a request from a proxy or an operator to a keeper.
const ConfigFetch = "ConfigFetch"

// Orders from the leader to a proxy.
const (
	PushConfig     = "PushConfig"
	RollbackConfig = "RollbackConfig"
)

// ConfigPushRequest publishes a configuration. The answer comes when every connected proxy has applied or
// refused the version, or after WaitMS.
type ConfigPushRequest struct {
	Content string `json:"content"`
	Comment string `json:"comment,omitempty"`
	Edit    bool   `json:"edit,omitempty"`   // a single edit: the version's last digit rises
	Expect  string `json:"expect,omitempty"` // refuse unless this is the live version
	WaitMS  int64  `json:"waitMs,omitempty"` // 0 is 10 s
	// Allow is the consent to an edition's defaults that admit accounts or delete data: words with commas between them.
	Allow string `json:"allow,omitempty"`
	// MovedFrom and MovedTo say that Content has one server at a new address. It keeps its role and its marks. Its agent must be stopped.
	MovedFrom string `json:"movedFrom,omitempty"`
	MovedTo   string `json:"movedTo,omitempty"`
	// ConfirmRetention names the host groups whose backup retention is meant to be below ShortRetention, with commas between them.
	ConfirmRetention string `json:"confirmRetention,omitempty"`
}

// ConfigPushAnswer is the result of a push or a rollback.
type ConfigPushAnswer struct {
	ConfigID   string     `json:"configId"`
	Cluster    string     `json:"cluster"`
	Warnings   []string   `json:"warnings,omitempty"`
	Proxies    []ProxyAck `json:"proxies"`
	RolledBack string     `json:"rolledBack,omitempty"` // the version that replaced it, when a proxy refused it
}

// ProxyAck is one proxy's acknowledgement of a version.
type ProxyAck struct {
	ID      string `json:"id"`
	Applied bool   `json:"applied"`
	Error   string `json:"error,omitempty"`
}

// ConfigListRequest lists the versions of a cluster, newest first. An empty
// cluster means the only one there is.
type ConfigListRequest struct {
	Cluster string `json:"cluster,omitempty"`
	Page
}

// ConfigListAnswer answers ConfigList.
type ConfigListAnswer struct {
	Configs []ConfigInfo `json:"configs"`
	Next    string       `json:"next,omitempty"`
}

// ConfigInfo describes one version.
type ConfigInfo struct {
	Cluster  string    `json:"cluster"`
	ConfigID string    `json:"configId"`
	Live     bool      `json:"live"`
	Time     time.Time `json:"time"`
	Author   string    `json:"author,omitempty"`
	Comment  string    `json:"comment,omitempty"`
	Digest   string    `json:"digest"`       // sha256 of the content, hex
	Of       string    `json:"of,omitempty"` // the version whose content a rollback restored
	Size     int       `json:"size"`         // bytes
}

// ConfigShowRequest asks for one version; an empty ConfigID is the live one.
type ConfigShowRequest struct {
	Cluster  string `json:"cluster,omitempty"`
	ConfigID string `json:"configId,omitempty"`
	// ForRollback asks for the Content that a rollback would publish, in which moved servers have their present addresses.
	ForRollback bool `json:"forRollback,omitempty"`
}

// ConfigShowAnswer answers ConfigShow.
type ConfigShowAnswer struct {
	ConfigInfo
	Content string     `json:"content"`
	Proxies []ProxyAck `json:"proxies,omitempty"`
	// UnconfirmedRetention names the host groups whose retention deletes nothing until a push confirms it.
	UnconfirmedRetention []string `json:"unconfirmedRetention,omitempty"`
}

// ConfigRollbackRequest publishes the content of an older version as a new
// one; an empty ConfigID is the version before the live one.
type ConfigRollbackRequest struct {
	Cluster  string `json:"cluster,omitempty"`
	ConfigID string `json:"configId,omitempty"`
	Comment  string `json:"comment,omitempty"`
	WaitMS   int64  `json:"waitMs,omitempty"`
	Expect   string `json:"expect,omitempty"` // refuse unless this is the live version
	Allow    string `json:"allow,omitempty"`  // as in ConfigPushRequest

	ConfirmRetention string `json:"confirmRetention,omitempty"` // as in ConfigPushRequest
}

// ConfigFetchRequest asks for the live configuration. Data of the answer is
// the YAML; its version is the answer's MetaConfigID.
type ConfigFetchRequest struct {
	ClusterName string `json:"clusterName,omitempty"`
}

// PushConfigRequest gives a proxy a configuration.
type PushConfigRequest struct {
	ConfigID string `json:"configId"`
	Content  string `json:"content"`
}

// RollbackConfigRequest returns a proxy to ConfigID, or by default to its previous configuration.
// NewConfigID is the new version number of that content.
type RollbackConfigRequest struct {
	ConfigID    string `json:"configId,omitempty"`
	NewConfigID string `json:"newConfigId,omitempty"`
}
