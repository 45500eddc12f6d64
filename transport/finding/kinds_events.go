package finding

// EventsIdle is about a primary's scheduled events. The subject is its address.
var EventsIdle = note("events-idle", "If they should run, set up --manage-events. Otherwise run ALTER EVENT with DISABLE.")
