package finding

// ReceiverFailing is about a receiver of messages. The subject is its name.
var ReceiverFailing = warning("receiver-failing",
	"Repair the receiver or the keepers' route to it, or replace it with `zeroctl notify add --replace`. Its messages wait for a day.")
