// Package rolestate is an agent's durable state: its role, its stamp and the highest position that its server has received.
//
// It owns agent.json (Memory, R16), received.json (the high-water mark, R27) and host.json (Host, R36), which package
// statefile declares. received.json is synced only when the agent stops. ServerConf, which has init_rpl_role for the server's
// next start, is synced together with agent.json.
package rolestate
