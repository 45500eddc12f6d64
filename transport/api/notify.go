package api

// Requests about the receivers of messages. Each needs a certificate.
const (
	NotifyTest = "NotifyTest" // takes a NotifyTestRequest: the leader sends a test, and the other keepers connect

	// Between keepers.
	NotifyReach  = "NotifyReach"  // takes a Receiver, connects to it, and sends no message
	OutageShow   = "OutageShow"   // asks whether a keeper has a leader, and whom it has told that it has none
	OutageReport = "OutageReport" // gives the leader an outage that receivers were told of, so that it sends the end
)

// The kinds of receivers.
const (
	ReceiverMail      = "mail"
	ReceiverSlack     = "slack"
	ReceiverWebhook   = "webhook"
	ReceiverPagerDuty = "pagerduty"
	ReceiverPing      = "ping"
)

// ReceiverSecretPrefix begins the name of each secret that holds a Receiver in JSON.
const ReceiverSecretPrefix = "notify."

// ProtectionMessages names the Protection of having a receiver.
const ProtectionMessages = "messages"

// Receiver says how messages reach somebody. All but Kind is secret.
type Receiver struct {
	Kind    string `json:"kind"`
	Address string `json:"address"`          // a URL, a mail address, or PagerDuty's routing key
	Server  string `json:"server,omitempty"` // host:port of the mail server, or the URL of PagerDuty's Events API
	CA      string `json:"ca,omitempty"`     // PEM; empty: the system's CAs
	Proxy   string `json:"proxy,omitempty"`  // URL of an HTTP proxy; empty: the keeper's HTTPS_PROXY

	// Only for mail.
	From     string `json:"from,omitempty"`
	TLS      string `json:"tls,omitempty"` // starttls, tls or none; empty: chosen by Server
	User     string `json:"user,omitempty"`
	Password string `json:"password,omitempty"`
}

// NotifyTestRequest is the body of NotifyTest.
type NotifyTestRequest struct {
	Cluster  string    `json:"cluster"`
	Name     string    `json:"name"`
	Receiver *Receiver `json:"receiver,omitempty"` // nil: the one that the configuration has under Name
}

// NotifyTestAnswer answers NotifyTest.
type NotifyTestAnswer struct {
	Leader string `json:"leader"`
	Error  string `json:"error,omitempty"` // why the receiver did not take the leader's test
	// Answer is what the receiver said when it took the test, without secrets. An older keeper leaves it out.
	Answer string `json:"answer,omitempty"`
	// Unreached says, by the name of another keeper, why that keeper could not send.
	Unreached map[string]string `json:"unreached,omitempty"`
}
