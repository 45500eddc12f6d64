package incident

import (
	"slices"

	"github.com/zerokeeper/zero/transport/finding"
)

// The causes that several rows share.
var (
	fullDisk     = kinds{finding.ServerDisk, finding.AgentDisk}
	noCommit     = kinds{finding.ServerDisk, finding.AgentDisk, finding.CommitsStalled}
	noLogin      = kinds{finding.ConnectionsFull, finding.AccountsReplaced, finding.AgentLoginRefused, finding.AgentPrivileges}
	noConnection = slices.Concat(noLogin, kinds{finding.AgentSecret, finding.DNSFailing})
	unusable     = slices.Concat(noCommit, kinds{finding.ConnectionsFull, finding.AgentLoginRefused})
	anyFault     = slices.Concat(noCommit, noLogin, kinds{finding.ServerConfUnwritable, finding.ServerIDTwice, finding.ServerUUIDTwice})
)

// classes has every kind once, and causes before their consequences. A row that names only kinds makes each an incident of its own,
// which stops no writes and which no work explains.
var classes = []class{
	{kinds: kinds{finding.AnnouncedWork}, anchor: atSubject},
	{kinds: kinds{finding.GroupFrozen, finding.RewindHolds, finding.KeepersEmpty}, stops: true},
	{kinds: kinds{finding.SiteFrozen}, stops: true, ofSite: true},
	{kinds: kinds{finding.NoSiteWritable}, ofSite: true},

	// What a host lacks.
	{kinds: kinds{finding.ServerDisk}, kept: Copying | AwaitsCopy},
	{kinds: kinds{finding.AgentDisk}, causes: kinds{finding.ServerDisk}},
	{
		kinds: kinds{
			finding.KeeperDisk, finding.KeeperDiskLow, finding.ProxyDisk, finding.ServerConfUnwritable, finding.RedoUnwritable,
			finding.CloneUnready, finding.PurgeFailed,
		},
		causes: fullDisk,
	},
	{kinds: kinds{finding.CommitsStalled}, causes: kinds{finding.ServerDisk}, stopsPrimary: true},
	{kinds: kinds{finding.ConnectionsFull}, causes: kinds{finding.CommitsStalled}},
	{kinds: kinds{finding.AccountsReplaced}, replicated: true},
	{
		kinds:  kinds{finding.AgentLoginRefused, finding.AgentPrivileges},
		causes: kinds{finding.ConnectionsFull, finding.AccountsReplaced}, replicated: true,
	},
	{kinds: kinds{finding.AgentSecret, finding.DNSFailing, finding.ServerIDTwice, finding.ServerUUIDTwice, finding.ConfigRefused}},
	{kinds: kinds{finding.AddressChanged}, anchor: atSubject, gone: true},

	// The primary is gone.
	{kinds: kinds{finding.PrimaryDown}, anchor: atPrimary, gone: true, causes: unusable, stops: true, warning: FrozenSiteMessage},
	{kinds: kinds{finding.PrimaryEmpty}, anchor: atPrimary, gone: true, stops: true},
	{kinds: kinds{finding.PrimaryAwaited}, anchor: atPrimary, gone: true, causes: fullDisk, stops: true, warning: FrozenSiteMessage},
	{kinds: kinds{finding.PrimaryRestarted}, anchor: atPrimary, gone: true, causes: fullDisk, stops: true},
	{kinds: kinds{finding.PrimaryCutOff}, anchor: atPrimary, gone: true, causes: noLogin, stops: true},

	// Who is gone.
	{kinds: kinds{finding.AgentSilent}, anchor: atSubject, gone: true, by: onServer | AgentStop | Election, warning: StandbyMessage, kept: HandsOff},
	{kinds: kinds{finding.AgentMissing}, anchor: atSubject, gone: true, by: Join, hidden: AdoptedPrimary},
	{kinds: kinds{finding.ServerDown, finding.ServerHangs}, anchor: atSubject, gone: true, causes: unusable, by: onServer, warning: StandbyMessage},
	{kinds: kinds{finding.KeeperUnreachable}, anchor: atSubject, gone: true, causes: fullDisk, by: KeeperStop},
	{
		kinds:  kinds{finding.ProxyMissing, finding.ProxyDown, finding.ProxyDisconnected},
		anchor: atSubject, gone: true, causes: fullDisk, by: ProxyStop | Reload | Election,
	},

	// The way back.
	{kinds: kinds{finding.SwitchOpen}, anchor: inGroup, causes: noCommit, by: Switchover},
	{kinds: kinds{finding.DataRewound}, anchor: atSubject},
	{kinds: kinds{finding.RebuildRunning}, anchor: atSubject, by: filling, span: whileSettling},
	{kinds: kinds{finding.ServerEmpty, finding.RebuildNeeded}, anchor: atSubject, by: filling, span: whileSettling, hidden: AdoptedEmpty},
	{kinds: kinds{finding.ErrantTransactions}, anchor: atSubject, by: filling, span: whileSettling},
	{kinds: kinds{finding.ReplicaUnfit}, anchor: atSubject, by: filling, span: whileSettling, hidden: AdoptedEmpty, warning: StandbyMessage},
	{kinds: kinds{finding.PrimaryReadOnly}, anchor: atSubject, causes: unusable, stops: true, by: AgentStop | Switchover, span: onReturn},
	{kinds: kinds{finding.ReplicaWritable}, anchor: atSubject, by: Switchover, span: onReturn, kept: Unneeded | HandsOff | AwaitsCopy},
	{
		kinds:  kinds{finding.ReplicationBroken},
		anchor: atEitherEnd, causes: anyFault, by: onServer | Switchover, span: whileSettling, hidden: AdoptedEmpty, warning: StandbyMessage,
	},
	{
		kinds:  kinds{finding.ProbeRefused, finding.SourceRefused},
		anchor: atEitherEnd, causes: noConnection, by: onServer | Switchover, span: whileSettling, hidden: Observer, warning: StandbyMessage,
	},
	{kinds: kinds{finding.KeeperRouteBroken}, anchor: atEitherEnd, by: KeeperStop, span: whileSettling},
	{
		kinds:  kinds{finding.PeerUnreachable, finding.DonorUnreachable, finding.LendRefused},
		anchor: atEitherEnd, causes: noConnection, by: onServer | AgentStop, span: whileSettling,
	},
	{
		kinds:  kinds{finding.RoleWrong},
		anchor: atSubject, causes: anyFault, by: onServer | AgentStop | Switchover, span: whileSettling, hidden: AdoptedEmpty, warning: StandbyMessage,
	},
	{kinds: kinds{finding.LockQueue}, anchor: atSubject, causes: kinds{finding.CommitsStalled}},
	{kinds: kinds{finding.ReplicaLag}, anchor: atSubject, causes: noCommit, by: onServer | AgentStop | Switchover, span: untilWhole},
	{
		kinds:  kinds{finding.ReplicaUnrecorded},
		anchor: atSubject, causes: anyFault, by: onServer | AgentStop | Switchover, span: untilWhole, hidden: Apart | Adopted,
	},
	{
		kinds:  kinds{finding.ApartNotFollowing, finding.ApartRecorded},
		anchor: atSubject, causes: anyFault, by: onServer | AgentStop | Switchover, span: untilWhole,
	},
	{kinds: kinds{finding.RowsUncompared, finding.CrashUncompared}, anchor: atSubject, causes: noCommit},

	// What follows for the host group.
	{kinds: kinds{finding.WritesWait, finding.CommitsWait, finding.FailoverRefused}, anchor: inGroup, causes: anyFault, stops: true},
	{kinds: kinds{finding.StrangerWrites, finding.NoFitReplica}, anchor: inGroup},
	{kinds: kinds{finding.StandbyBehind}, anchor: inGroup, causes: anyFault, viaPrimary: true},
	{kinds: kinds{finding.ServiceAddressUnheld}, anchor: inGroup, stops: true},
	{kinds: kinds{finding.ServiceAddressNoSpare}, anchor: inGroup, by: ProxyStop | Reload, span: whileSettling, hidden: AdoptedFleet},
	{kinds: kinds{finding.GroupDegraded}, anchor: inGroup, causes: anyFault, by: onServer, span: untilWhole, hidden: Adopted, warning: StandbyMessage},
	{kinds: kinds{finding.ZoneUnacknowledged}, anchor: inGroup, causes: anyFault, by: onServer, span: untilWhole, warning: StandbyMessage},
	{kinds: kinds{finding.ReplayImpossible}, anchor: inGroup, causes: noCommit, by: onServer, span: untilWhole, hidden: Adopted},
	{
		kinds:  kinds{finding.FailoverObstacle},
		anchor: inGroup, causes: anyFault, by: anyWork &^ KeeperStop, span: untilWhole, hidden: Adopted, warning: StandbyMessage,
	},
	{kinds: kinds{finding.FailoverUnreviewed, finding.FailoverLimited, finding.FailoverRearming}, anchor: atOldPrimary, causes: noCommit},

	// What may also have a cause of its own.
	{kinds: kinds{finding.ProxyLeaseless}, anchor: atEitherEnd},
	{kinds: kinds{finding.ReplicaDiffers}, anchor: atTroubled, causes: noLogin, by: filling, span: whileSettling, hidden: Observer | AdoptedEmpty},
	{kinds: kinds{finding.BackupPolicy}, anchor: atTroubled, causes: fullDisk, by: filling, span: whileSettling},
	{kinds: kinds{finding.ArchiveBehind}, anchor: atTroubled, causes: unusable, by: onServer | AgentStop, span: whileSettling},
	{
		kinds:  kinds{finding.ConfigOutdated},
		anchor: atTroubled, causes: kinds{finding.ProxyDisk, finding.ConfigRefused}, by: ProxyStop | Reload, span: whileSettling,
	},
	{kinds: kinds{finding.NodeLost}, anchor: atTroubled, by: ProxyStop | Reload, span: whileSettling},
	{kinds: kinds{finding.RehearsalUnknown}, anchor: inGroup, causes: anyFault, by: anyWork, span: whileSettling},
	{kinds: kinds{finding.StrangersUnchecked, finding.BackupAccount}, causes: noLogin},
	{kinds: kinds{finding.GuardDown, finding.SettingRefused}, causes: unusable},
	{
		kinds:  kinds{finding.TrustBehind, finding.KeeperNotReady},
		causes: kinds{finding.ServerDisk, finding.AgentDisk, finding.KeeperDisk, finding.ProxyDisk},
	},

	// What clients meet.
	{kinds: kinds{finding.UserRefused, finding.AccountsUnreadable, finding.FiltersUnreadable}, causes: noLogin, viaPrimary: true},
	{
		kinds:  kinds{finding.ProxyFull, finding.PoolFull},
		causes: kinds{finding.CommitsStalled, finding.ConnectionsFull, finding.PrimaryDown, finding.LockQueue, finding.CommitsWait}, viaPrimary: true,
	},
	{kinds: kinds{finding.ReplayUnprepared}, causes: noLogin, viaPrimary: true, hidden: Adopted, note: MovingIn},
	{kinds: kinds{
		finding.UserLockedOut, finding.SecretUnreadable, finding.HostGrantsMerged, finding.HostGrantsDiffer, finding.MarkersExposed,
		finding.NoProxy, finding.LocalProxyTrouble, finding.ServiceAddressShared, finding.ServiceAddressWrongPort, finding.ReaderPortClosed, finding.AccountRefused,
	}},

	// Backups. No fault of a server is their cause, because a new backup is still owed when that fault is mended.
	{kinds: kinds{finding.BackupStopped}, hidden: BackupsGoverned},
	{kinds: kinds{
		finding.BackupUnready, finding.ArchiveForeign, finding.ArchiveUnreadable, finding.BackupFailed, finding.DrillImpossible,
		finding.DrillFailed,
	}},
	{
		kinds:  kinds{finding.BackupOverdue},
		causes: kinds{finding.BackupStopped, finding.BackupUnready, finding.ArchiveForeign, finding.ArchiveUnreadable, finding.BackupFailed},
	},
	{kinds: kinds{finding.DrillOverdue}, causes: kinds{finding.ArchiveUnreadable, finding.DrillImpossible, finding.DrillFailed}},
	{kinds: kinds{
		finding.ExpiryFailed, finding.ArchiveGap, finding.BackupMissing, finding.BackupFiltered, finding.BackupIncomplete,
		finding.BackupVolatile, finding.BackupOutdated, finding.ArchiveUnencrypted, finding.ArchiveKeysDiffer, finding.ArchiveExpiry,
		finding.ArchiveVersions, finding.BinlogFormat, finding.RestorePoint, finding.SnapshotOverdue,
	}},

	// The data. Each needs a decision of its own, whatever has caused it.
	{kinds: kinds{
		finding.CommitsLost, finding.CommitsUnprotected, finding.TablesDamaged, finding.TransactionsSkipped, finding.ErrorsSkipped,
		finding.XAUnreplicated, finding.GTIDSetLong, finding.ReplicaDrifted, finding.PrimaryDrifted, finding.PrimaryOutvoted,
		finding.DataDisputed, finding.NontransactionalTables, finding.RebuildDone, finding.CloneVolatile, finding.CloneLacksRows,
		finding.MemoryRowsMissing, finding.ConvertedRowsMissing,
		finding.VerifyFailed, finding.VerifyIncomplete,
	}},
	{kinds: kinds{finding.VerifyOverdue}, causes: kinds{finding.VerifyFailed}},

	// Sites, and in-place recoveries.
	{kinds: kinds{finding.RewindOpen, finding.SourcePurges}, kept: Copying},
	{kinds: kinds{finding.HistoryAbandoned, finding.SiteSilent, finding.SiteSuspended, finding.SourceWritten}},

	// How a server is set up.
	{kinds: kinds{
		finding.SemiSyncOff, finding.Stranger, finding.SourceRemoved, finding.SecondSource, finding.ReplicaDelayed, finding.ReplicationOptions,
		finding.DomainDiffers, finding.BinlogsPurged, finding.BinlogsExpire, finding.ReceivedUnreadable, finding.GTIDsUnreadable,
		finding.ServerUnsupported, finding.FlavorDiffers, finding.SeriesUntested, finding.SeriesDiffers, finding.StartUnsafe,
		finding.OptionFilesUnsafe, finding.SettingUnsafe, finding.SettingRisky, finding.SettingPending, finding.SettingUnsaved,
		finding.SettingReverted, finding.ReadOnlyBypassed, finding.AdminLoginRefused, finding.HostsBlockable, finding.EventsDisabled, finding.EventsIdle,
		finding.ApplierStopped,
	}},

	// How a daemon is set up.
	{kinds: kinds{finding.StampImplausible}, kept: Unneeded | HandsOff},
	{kinds: kinds{finding.ApartAgentOld}, kept: HandsOff},
	{kinds: kinds{
		finding.AgentAlarm, finding.AgentOutdated, finding.AgentNotListening, finding.TooOldForMySQL, finding.RehearsalMissing,
		finding.ServerUnkillable, finding.LeaseUnusable, finding.ZoneUnknown, finding.SocketActivation, finding.UnitDisabled,
		finding.HandOverMissing, finding.KeepersUnlisted, finding.TwinProxy, finding.TwinAgent, finding.TwinNode,
	}},

	// What an operator has chosen.
	{kinds: kinds{finding.NoReplica}, hidden: Adopted},
	{kinds: kinds{finding.FewKeepers}, hidden: AdoptedFleet},
	{kinds: kinds{
		finding.AdoptionUnfinished, finding.Brake, finding.Maintenance, finding.HandsOff, finding.WriteAloneEnds, finding.ZoneRuleRelaxed,
		finding.FailoverUnacknowledged, finding.ReplicaRemoved,
	}},

	// The keepers, their hooks and their receivers.
	{kinds: kinds{
		finding.NoLeader, finding.LeaderUnreachable, finding.KeeperNoMember, finding.KeepersDiffer, finding.KeepersSplit,
		finding.KeeperProblem, finding.KeeperSettingsDiffer, finding.StatusUnknown, finding.HookBroken, finding.VetoBroken,
		finding.SwitchHookFailed, finding.ReceiverFailing,
	}},
	{kinds: kinds{finding.HookFailing}, causes: kinds{finding.HookBroken, finding.VetoBroken}},

	// Trust and secrets.
	{kinds: kinds{
		finding.TrustOpen, finding.TrustMixed, finding.TrustNotBegun, finding.TrustCADiffers, finding.TrustUninvited, finding.TrustLockedOut,
		finding.TrustOldJoinFile, finding.TrustFormerKeeper, finding.TrustNoCAKey, finding.TrustCAWaits, finding.TrustRotationFailed,
		finding.TrustCertificateExpires, finding.TrustIdentityExpires, finding.SecretsUnreadable, finding.SecretMissing,
		finding.PasswordsPending,
	}},

	// Tunnels and Zabbix.
	{kinds: kinds{
		finding.NodeDraining, finding.NodeUnreachable, finding.ListenerDown, finding.TargetForbidden, finding.TunnelClientsFull,
		finding.ZabbixServerVersion, finding.ZabbixServerSilent, finding.ZabbixProxyVersion, finding.ZabbixProxyBlocked,
		finding.ZabbixProxySilent,
	}},
}
