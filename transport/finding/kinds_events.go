package finding

// EventsIdle is about a primary's scheduled events. The subject is its address.
var EventsIdle = note("events-idle", "If they should run, SET GLOBAL event_scheduler=ON there, and give its agent --manage-events if it lacks that. Otherwise run ALTER EVENT with DISABLE.")
