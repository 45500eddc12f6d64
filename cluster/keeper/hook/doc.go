// Package hook reports an event of a switch or a finding: it runs a program or posts to a webhook, once, with a timeout.
//
// # Input
//
// A program gets the event as JSON on standard input. Its environment holds only a fixed PATH and these variables:
//
//	ZERO_HOOK ZERO_EVENT ZERO_ID ZERO_SWITCH ZERO_GENERATION ZERO_STEP ZERO_GROUP
//	ZERO_CLUSTER ZERO_KIND ZERO_FROM ZERO_TO ZERO_FROM_INDEX ZERO_TO_INDEX
//	ZERO_REASON ZERO_REQUESTED_BY ZERO_ERROR ZERO_TIME ZERO_KEEPER
//
// The event of a finding adds ZERO_FINDING ZERO_SEVERITY ZERO_SUBJECT ZERO_TEXT ZERO_REMEDY.
//
// A webhook gets the same JSON by POST. With a secret the request has the header
//
//	X-Zero-Signature: sha256=<hex of HMAC-SHA256(secret, body)>
//
// # Invariants
//
// The timeout kills a program's process group or cancels the request. Programs run without a shell, and webhooks follow
// no redirect. Output beyond maxOutput is read and dropped. Errors and notes contain neither a URL nor a secret.
package hook
