package access

import "github.com/zerokeeper/zero/transport/api"

// requests are what the keepers' port and the agents' port serve. DESIGN.md is generated from this table.
var requests = []row{
	{topic: "Liveness", roles: anyone, reads: names{api.NodeStatus}},

	{topic: "Fleet", roles: readers | reporter, reads: names{api.ClusterView}},
	{topic: "Fleet", roles: readers | agent, plain: readers, reads: names{api.GroupList, api.ConfigShow}}, // an agent stores them with the snapshots
	{topic: "Fleet", roles: readers, reads: names{
		api.MemberList, api.ProxyList, api.AgentList, api.AgentLoad, api.AgentBinlog, api.AgentStateFetch, api.ConfigList,
		api.SwitchList, api.SwitchShow, api.SwitchDryRun, api.TaskList, api.RestartPlan, api.RewindShow, api.VerifyShow, api.SettingsShow,
	}},
	{topic: "Fleet", roles: operator, reads: names{api.RewindPlan, api.AddressTry}, changes: names{
		api.MemberRemove, api.LeaderTransfer, api.ProxyActivate, api.ProxyDrop, api.ConfigPush, api.ConfigRollback,
		api.SwitchStart, api.SwitchAbort, api.SwitchAck, api.BrakeSet,
		api.GroupMaintenance, api.GroupThaw, api.GroupHandsOff, api.GroupRelaxZones, api.GroupWriteAlone, api.GroupReopen, api.ReplicaDrop,
		api.CloneStart, api.CloneCancel, api.BackupCreate, api.RestartStart, api.ServerRepair, api.RewindStart, api.RewindAbort,
		api.VerifyStart, api.VerifyCancel,
	}},

	{topic: "Fleet", roles: operator, reads: names{api.BackupExpiry}, changes: names{api.BackupCheck, api.SettingsTry, api.FleetResume}},

	{topic: "Fleet", roles: readers, reads: names{api.WorkList, api.GroupRestartShow}},
	{topic: "Fleet", roles: operator, changes: names{api.GroupRestart, api.GroupRestartCancel, api.BackupCancel}},

	{topic: "Sites", roles: operator, needs: certificate, changes: names{api.SiteInvite, api.SiteFollow, api.SitePromote, api.SiteReturn, api.SiteForget}},
	{topic: "Sites", roles: anyone, needs: encryption, reports: names{api.SiteCall}}, // the pair's key seals the body

	{topic: "Messages", roles: operator, needs: certificate, changes: names{api.NotifyTest}},
	{topic: "Messages", roles: keeper, needs: certificate, reads: names{api.NotifyReach, api.OutageShow}, reports: names{api.OutageReport}},

	{topic: "Queries", roles: readers, reads: names{api.ProxyDigests, api.ProxySessions, api.LockList}},
	{topic: "Queries", roles: operator, changes: names{api.ProxySessionKill}},

	{topic: "Snapshots and logs", roles: operator | agent, plain: operator, reads: names{api.SnapshotSave}},
	{topic: "Snapshots and logs", roles: operator, reads: names{api.DebugFetch, api.DebugRelay, api.ServerErrorLog, api.ServerVariables}},

	{topic: "Proxies and agents", roles: proxy | local | operator, reads: names{api.ConfigFetch}},
	{topic: "Proxies and agents", roles: proxy | operator, changes: names{api.ClusterDatasourcesSwitch}},
	{topic: "Proxies and agents", roles: proxy | local, reports: names{api.ProxyHeartbeat}, changes: names{api.ProxyRegister, api.ProxyUnregister, api.ClientKill}},
	{topic: "Proxies and agents", roles: keeper | proxy | local | agent, reports: names{api.StopNotice}},
	{topic: "Proxies and agents", roles: agent, reads: names{api.BinlogNeeds, api.DonorPermit}, reports: names{api.AgentHeartbeat, api.ClonePermit},
		changes: names{api.AdoptGTIDs}},

	{
		topic: "Sections", roles: readers | keeper | client, plain: readers | keeper | client | agent,
		reads: names{api.SectionGet, api.SectionList},
	},
	{
		topic: "Sections", roles: operator | keeper | client, plain: operator | keeper | client | agent,
		changes: names{api.SectionPut, api.SectionUpdate},
	},
	{topic: "Sections", roles: readers | keeper | client, plain: readers | keeper | client | agent | proxy, reads: names{api.Watch}},

	{topic: "Services and tunnels", roles: readers, reads: names{
		api.ServiceList, api.TunnelNodeList, api.TunnelClientList, api.TunnelClientShow, api.TransferList, api.ListenerList,
	}},
	{topic: "Services and tunnels", roles: operator, changes: names{
		api.ServicePut, api.ServiceDelete, api.ServiceTokenAdd, api.ServiceTokenRevoke, api.TunnelNodeDrain, api.TunnelNodeRemove,
		api.TunnelClientKick, api.TunnelClientDelete, api.TunnelClientRotate, api.TunnelClientPrune, api.TransferAdd, api.TransferDelete,
	}},
	{
		topic: "Services and tunnels", roles: node, reads: names{api.DirectoryFetch},
		reports: names{api.TunnelNodeOnline, api.TunnelNodeHeartbeat, api.TunnelNodeOffline, api.TunnelLogin, api.TunnelLogout, api.ListenerReport, api.TunnelConnect},
		changes: names{api.TunnelRegister, api.TunnelTokenSet},
	},

	{topic: "Monitoring", roles: readers, reads: names{api.MonitorList, api.HistoryRead, api.HistoryStatus, api.TrendsRead}},
	{topic: "Monitoring", roles: operator, changes: names{api.MonitorPut, api.MonitorRemove, api.MonitorTaskRun}},
	{topic: "Monitoring", roles: operator | reporter, reports: names{api.MonitorUpstream}},

	{topic: "Events", roles: readers, reads: names{api.EventList}},
	{topic: "Events", roles: operator, changes: names{api.EventStart}},
	{topic: "Events", roles: keeper | agent, reports: names{api.EventReport}},
	{topic: "Trust", roles: anyone, needs: encryption, changes: names{api.TrustEnrol}},
	{topic: "Trust", roles: keeper | proxy | local | node | agent | operator, needs: certificate, reports: names{api.TrustSync}},
	{topic: "Trust", roles: anyone, needs: certificate, reports: names{api.TrustRenew}},
	{topic: "Trust", roles: keeper, needs: certificate, reads: names{api.TrustAuthorityFetch}},
	{topic: "Trust", roles: readers, needs: certificate, reads: names{api.TrustRotation}},
	{topic: "Trust", roles: operator, needs: certificate, changes: names{api.TrustRotateKeys, api.TrustRotateCA}},
	{topic: "Trust", roles: readers, reads: names{api.TrustStatus}},
	{topic: "Trust", roles: operator, needs: certificate, changes: names{
		api.TrustToken, api.TrustIssue, api.TrustRevoke, api.TrustClose, api.TrustReopen, api.TrustAllow,
	}},

	{topic: "Trust", roles: anyone, needs: encryption, changes: names{api.HostJoin}},
	{topic: "Trust", roles: readers | proxy | local | node | agent, needs: certificate, reads: names{api.KeeperAddresses}},
	{topic: "Hosts and secrets", roles: proxy | local, needs: certificate, changes: names{api.HostLeave}},
	{topic: "Hosts and secrets", roles: operator | proxy | local, needs: certificate, reads: names{api.SecretGet}},
	{topic: "Hosts and secrets", roles: operator, needs: certificate, reads: names{api.SecretRotation}, changes: names{api.SecretRotate}},
	{topic: "Hosts and secrets", roles: operator, needs: certificate, reads: names{api.SecretList, api.AccountShow}, changes: names{
		api.HostInvite, api.SecretCreate, api.SecretDelete, api.SecretRecover, api.AccountChange,
	}},

	{
		topic: "Between keepers", roles: keeper,
		reads: names{
			api.KeeperDiscover, api.KeeperStamps, api.KeeperRehearsal, api.TrustReport, api.MonitorIndex, api.MonitorContacts,
			api.HistoryFetch, api.HistoryDigest, api.HistoryFind, api.HistoryMarks,
		},
		reports: names{api.SectionForward, api.MonitorReport, api.MonitorClaim, api.HistoryPut, api.TrendsReplica},
		changes: names{api.KeeperJoin},
	},

	{topic: "The agents' port", roles: agent, needs: proof, reports: names{api.PromiseFailsafe}},
	{topic: "The agents' port", roles: proxy | local, needs: proof, reports: names{api.BorrowLease}},
}

// orders are what a keeper sends over the link of an agent or a proxy.
var orders = []row{
	{
		topic: "Orders to agents", roles: keeper,
		reads: names{
			api.LoadFetch, api.BinlogFetch, api.StateFetch, api.PreflightDatasource, api.WaitPosition, api.RewindInspect,
			api.DonorInspect, api.RecipientInspect, api.CompareDatasource, api.RecentTablesFetch, api.ServerErrorLog, api.ServerVariables,
		},
		changes: names{
			api.PrepareDatasource, api.FenceDatasource, api.PromoteDatasource, api.FollowDatasource, api.RestoreDatasource,
			api.StopReceivingDatasource, api.DrainDatasource, api.SupplyDatasource, api.CatchUpDatasource, api.ResumeDatasource,
			api.ParkDatasource, api.CloneDatasource, api.CancelClone, api.BackupDatasource, api.RestartDatasource, api.RepairDatasource, api.AdoptDatasource,
			api.RewindRestore, api.RewindArchive, api.RewindSwap, api.RewindCommit, api.RewindCancel,
		},
	},
	{topic: "Orders to agents", roles: keeper, reads: names{api.CountExpiry}, changes: names{
		api.FollowBackupPolicy, api.ProbeBackupStorage, api.DoubtBackups, api.FollowSettings, api.JudgeSettings, api.CancelBackup,
	}},
	{topic: "Orders to agents", roles: keeper, needs: certificate, reads: names{api.AccountShow}, changes: names{api.AccountChange, api.SetPasswords, api.FindAdminLogin, api.ShareLoginKeys}},
	{
		topic: "Orders to agents", roles: keeper, needs: certificate,
		reads: names{api.SiteInspectSource}, changes: names{api.SiteSetSource, api.SiteSaveExtra, api.SiteStageCopy, api.SitePermitClone},
	},
	{topic: "Orders to proxies", roles: keeper, needs: certificate, changes: names{api.SetProbePassword}},
	{
		topic: "Orders to proxies", roles: keeper, reads: names{api.LockHoldersFetch, api.ProxyVoteFetch},
		changes: names{
			api.PushConfig, api.RollbackConfig, api.ActivateProxy, api.UnregisterProxy, api.ClientKill,
			api.StopWritingProxyDatasource, api.SwitchProxyDatasource, api.RecoverWritingProxyDatasource, api.RollbackProxyDatasource,
			api.LetWritesThrough,
		},
	},
	{topic: "Orders to proxies", roles: keeper, reads: names{api.ProxyDigests, api.ProxySessions}, changes: names{api.ProxySessionKill}},
	{topic: "Orders to both", roles: keeper, reads: names{api.DebugFetch}},
}
