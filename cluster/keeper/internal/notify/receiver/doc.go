// Package receiver sends one message to one receiver: by mail, to a webhook or to PagerDuty.
// Its errors never show a receiver's address, nor the text of its answer, which may repeat that address.
package receiver
