// Package backups gives each agent the backup policy of its host group, and checks a policy before an operator publishes it.
//
// The policy is a section of the live configuration. Every heartbeat names the policy that the agent follows, and the leader
// sends its own wherever that differs. Secrets are opened only for that order, and only in a closed fleet.
//
// An agent gets a policy only after it has read an object that another agent has just written. A host whose volume is not
// mounted would otherwise start a second archive on its own disk, and purge binary logs because of it.
package backups
