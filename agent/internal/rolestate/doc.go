// Package rolestate is an agent's durable state: its role, its stamp and the highest position that its server has received.
//
//	file           content                               synced
//	agent.json     Memory                                before any answer or change that depends on it (R16)
//	received.json  the high-water mark of a reign (R27)  when the agent stops
//	host.json      Host (R36)                            at the agent's start and stop, and with each change
//	ServerConf     init_rpl_role for the next start      together with agent.json
package rolestate
