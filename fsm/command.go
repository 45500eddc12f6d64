package fsm

import "github.com/zerokeeper/zero/fsm/codec"

// Type is the number of a command in the log. A released number never changes its meaning.
type Type uint16

// The commands.
const (
	typeInitCluster       Type = 1
	typeRegisterMember    Type = 2
	typeRemoveMember      Type = 3
	typeRegisterProxy     Type = 10
	typeSetProxyStatus    Type = 11
	typeRemoveProxy       Type = 12
	typeAckConfig         Type = 13
	typePublishConfig     Type = 20
	typeRegisterAgent     Type = 30
	typeSetAgentStatus    Type = 31
	typePutSection        Type = 40
	typeUpdateSections    Type = 41
	typeExpireSections    Type = 42
	typeRequestSwitch     Type = 50
	typeAdvanceSwitch     Type = 51
	typeCastVote          Type = 52
	typeAbortSwitch       Type = 53
	typeSetStopping       Type = 54
	typeSetAbsences       Type = 57
	typeExpireSessions    Type = 60
	typeRaiseClusterEpoch Type = 70
	typeMarkState         Type = 71
	typeCompareState      Type = 72
	typeRaiseFeatureLevel Type = 73
	typeFreezeGroup       Type = 90
	typeThawGroup         Type = 91
	typeSetMaintenance    Type = 85
	typeSetBrake          Type = 86
	typeAckSwitch         Type = 87
	typeRecordHook        Type = 88
	typeMarkWhole         Type = 89
	typeSetReplica        Type = 80
	typeSetDegraded       Type = 81
	typeBeginReign        Type = 82
	typeMarkStranger      Type = 83
	typeSetShortfall      Type = 84
	typeSetHandsOff       Type = 92
	typeRelaxZones        Type = 93
	typeSetShutdown       Type = 94
	typeSetLoss           Type = 95
	typeWriteAlone        Type = 96
	typeAllowAlone        Type = 97

	typePutService         Type = 100
	typeDeleteService      Type = 101
	typeAddServiceToken    Type = 102
	typeRevokeServiceToken Type = 103
	typeRegisterNode       Type = 110
	typeEndNode            Type = 111
	typeDrainNode          Type = 112
	typeRemoveNode         Type = 113
	typeRegisterClient     Type = 120
	typeDeleteClient       Type = 121
	typePruneClients       Type = 122
	typeRotateClientToken  Type = 123
	typeSetClientToken     Type = 124
	typeLoginClient        Type = 130
	typeLogoutClient       Type = 131
	typeKickClient         Type = 132
	typeAddTransfer        Type = 140
	typeDeleteTransfer     Type = 141
	typeCheckAuthCode      Type = 145

	typeStartTask    Type = 150
	typeRecordTask   Type = 151
	typeWithdrawTask Type = 152

	typeStartRewind   Type = 153
	typeAdvanceRewind Type = 154
	typeAbortRewind   Type = 155

	typeRecordRestart Type = 156

	typePutMonitor          Type = 160
	typeRemoveMonitor       Type = 161
	typeRecordMonitorReport Type = 162
	typeStartMonitorTask    Type = 163
	typeClaimMonitorTasks   Type = 164
	typeExpireMonitor       Type = 165

	typeRecordNotices  Type = 170
	typeRecordIncident Type = 171
	typeForgetIncident Type = 172
	typeSettleMessage  Type = 173

	typeRecordEvents Type = 180

	typeBeginTrust        Type = 188
	typeSetTrust          Type = 189
	typeMergeTrust        Type = 190
	typeAddJoinToken      Type = 191
	typeEnrol             Type = 192
	typeIssueCredential   Type = 193
	typeAdoptCredential   Type = 194
	typeRevokeCredentials Type = 195
	typeConfirmKey        Type = 196
	typeRotateKeys        Type = 197
	typeAddAuthority      Type = 198
	typeRetireAuthorities Type = 199
	typeForgetKeys        Type = 239
	typeSetStandingSecret Type = 240
	typeLapseKeys         Type = 241

	typePutSecret    Type = 210
	typeDeleteSecret Type = 211
	typeInviteHosts  Type = 212
	typeJoinHost     Type = 213

	typeStartVerify  Type = 220
	typeCancelVerify Type = 221
	typeRecordVerify Type = 222
	typeForgetDrift  Type = 223

	typeChangeSite         Type = 230
	typeAdvanceRestoration Type = 231
)

// Command changes the state. apply runs in a transaction, which a refusal discards.
type Command interface {
	commandType() Type
	apply(t *txn) (data []byte, refusal *Refusal)
}

// known is a command in the table.
type known struct {
	prototype Command
	level     uint32 // the feature level that introduced the command
}

// commands is the table of commands. A new command gets the next level after FeatureLevel.
var commands = map[Type]known{}

func init() {
	enter(BaseLevel,
		(*InitCluster)(nil), (*RegisterMember)(nil), (*RemoveMember)(nil),
		(*RegisterProxy)(nil), (*SetProxyStatus)(nil), (*RemoveProxy)(nil), (*AckConfig)(nil),
		(*PublishConfig)(nil),
		(*RegisterAgent)(nil), (*SetAgentStatus)(nil),
		(*PutSection)(nil), (*UpdateSections)(nil), (*ExpireSections)(nil),
		(*RequestSwitch)(nil), (*AdvanceSwitch)(nil), (*CastVote)(nil), (*AbortSwitch)(nil),
		(*ExpireSessions)(nil), (*RaiseClusterEpoch)(nil),
		(*MarkState)(nil), (*CompareState)(nil),
		(*FreezeGroup)(nil), (*ThawGroup)(nil),
		(*SetMaintenance)(nil), (*SetBrake)(nil), (*AckSwitch)(nil), (*RecordHook)(nil),
		(*SetReplica)(nil), (*SetDegraded)(nil),
	)
	enter(3, (*RaiseFeatureLevel)(nil), (*BeginReign)(nil))
	enter(5,
		(*PutService)(nil), (*DeleteService)(nil), (*AddServiceToken)(nil), (*RevokeServiceToken)(nil),
		(*RegisterNode)(nil), (*EndNode)(nil), (*DrainNode)(nil), (*RemoveNode)(nil),
		(*RegisterClient)(nil), (*DeleteClient)(nil), (*PruneClients)(nil), (*RotateClientToken)(nil), (*SetClientToken)(nil),
		(*LoginClient)(nil), (*LogoutClient)(nil), (*KickClient)(nil),
		(*AddTransfer)(nil), (*DeleteTransfer)(nil),
	)
	enter(6, (*StartTask)(nil), (*RecordTask)(nil), (*WithdrawTask)(nil))
	enter(MonitorLevel,
		(*PutMonitor)(nil), (*RemoveMonitor)(nil), (*RecordMonitorReport)(nil),
		(*StartMonitorTask)(nil), (*ClaimMonitorTasks)(nil), (*ExpireMonitor)(nil),
	)
	enter(8, (*MarkStranger)(nil), (*SetShortfall)(nil))
	enter(9, (*SetHandsOff)(nil), (*RelaxZones)(nil), (*RecordNotices)(nil))
	enter(10, (*StartRewind)(nil), (*AdvanceRewind)(nil), (*AbortRewind)(nil))
	enter(EventLevel, (*RecordEvents)(nil))
	enter(TrustLevel,
		(*BeginTrust)(nil), (*SetTrust)(nil), (*MergeTrust)(nil), (*AddJoinToken)(nil), (*Enrol)(nil),
		(*IssueCredential)(nil), (*AdoptCredential)(nil), (*RevokeCredentials)(nil),
		(*ConfirmKey)(nil), (*RotateKeys)(nil), (*AddAuthority)(nil), (*RetireAuthorities)(nil),
	)
	enter(ForgetLevel, (*ForgetKeys)(nil))
	enter(12, (*SetShutdown)(nil))
	enter(14, (*CheckAuthCode)(nil))
	enter(15, (*PutSecret)(nil), (*DeleteSecret)(nil), (*InviteHosts)(nil), (*JoinHost)(nil))
	enter(ChecksLevel, (*StartVerify)(nil), (*CancelVerify)(nil), (*RecordVerify)(nil), (*ForgetDrift)(nil), (*SetLoss)(nil))
	enter(StandingLevel, (*SetStandingSecret)(nil), (*LapseKeys)(nil))
	enter(20, (*MarkWhole)(nil), (*SetStopping)(nil), (*SetAbsences)(nil), (*WriteAlone)(nil), (*AllowAlone)(nil))
	enter(20, (*RecordIncident)(nil), (*ForgetIncident)(nil), (*SettleMessage)(nil))
	enter(22, (*ChangeSite)(nil))
	enter(restorationLevel, (*AdvanceRestoration)(nil))
	enter(24, (*RecordRestart)(nil))
}

// enter puts commands of one level into the table.
func enter(level uint32, all ...Command) {
	for _, c := range all {
		commands[c.commandType()] = known{c, level}
		featureLevel = max(featureLevel, level, codec.TopLevel(c))
	}
}

// Result is the answer to a command.
type Result struct {
	Index uint64 // of the entry; for a retry, of the first entry
	Code  uint16 // 0 ok; else one of the Code constants, which are the wire's numbers
	Msg   string
	Data  []byte
}

// Refusal is why a command changed nothing.
type Refusal struct {
	Code uint16
	Msg  string
}

// Codes of refusals. They repeat the numbers of transport/api, and a test of the keeper compares
// both.
const (
	CodeClusterStatus    = 6
	CodeConfigCheck      = 7
	CodeBadRequest       = 100
	CodeUnauthenticated  = 102
	CodeForbidden        = 103
	CodeBusy             = 105
	CodeTooLarge         = 106
	CodeRevoked          = 111
	CodeBadJoinToken     = 114
	CodeSwitchInProgress = 2004
	CodeTooFrequent      = 2014
	CodeKeyMissing       = 2016
	CodeInvalidSwitch    = 2020
	CodeStaleGeneration  = 2104
	CodeNotReady         = 2106
	CodeRateLimited      = 2107
	CodeLastProxy        = 2111
	CodeForeignCluster   = 2112
	CodeSessionGone      = 2113
	CodeConflict         = 2115
	CodeGroupFrozen      = 2130
	CodeNotFrozen        = 2131
	CodeMaintenance      = 2124
	CodeBraked           = 2125
	CodeAckPending       = 2126
	CodeNotRecorded      = 2120
	CodeUpgradeFirst     = 2140
	CodeTaskInProgress   = 2151
)
