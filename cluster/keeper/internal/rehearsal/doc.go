// Package rehearsal tries, without harm, what a keeper needs once it leads: its disk and its hooks.
//
// Every keeper rehearses, because a follower leads next. The leader asks the others for their results, and words them.
package rehearsal
