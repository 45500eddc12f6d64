// Package clock records when an agent saw a part of a binary log appear.
//
// MariaDB logs no time of a commit. A transaction has the start of its last statement, which SET timestamp can falsify.
// The agent runs on the server's host and looks at the log every second, so it knows between which two looks a commit fell.
// A manifest keeps that window only where a timestamp contradicts it, as words in the order of the file:
//
//	FROM-TO@AFTER-BY   the bytes FROM to TO were committed after AFTER and by BY, in Unix milliseconds; AFTER is 0 if unknown
package clock
