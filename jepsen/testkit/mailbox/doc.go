// Package mailbox runs a real mail server, Debian's python3-aiosmtpd, which keeps the mail for example.net and relays nothing.
package mailbox
