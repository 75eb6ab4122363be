package metasvc

import (
	"time"

	"github.com/quorate/quorate/metasvc/clusterstate"
)

// Batch and the other types of the cluster map are documented in clusterstate.
type (
	Batch               = clusterstate.Batch
	Bucket              = clusterstate.Bucket
	BucketRecord        = clusterstate.BucketRecord
	BucketState         = clusterstate.BucketState
	Change              = clusterstate.Change
	Cluster             = clusterstate.Cluster
	Confirmation        = clusterstate.Confirmation
	DeletionRecord      = clusterstate.DeletionRecord
	Dump                = clusterstate.Dump
	EffectiveTurn       = clusterstate.EffectiveTurn
	Election            = clusterstate.Election
	ElectionID          = clusterstate.ElectionID
	Forwarder           = clusterstate.Forwarder
	ForwarderAssignment = clusterstate.ForwarderAssignment
	ForwarderID         = clusterstate.ForwarderID
	Intent              = clusterstate.Intent
	IntentID            = clusterstate.IntentID
	IntentKind          = clusterstate.IntentKind
	Map                 = clusterstate.Map
	Member              = clusterstate.Member
	MemberChange        = clusterstate.MemberChange
	Node                = clusterstate.Node
	NodeSpec            = clusterstate.NodeSpec
	NodeState           = clusterstate.NodeState
	Override            = clusterstate.Override
	Placement           = clusterstate.Placement
	Policy              = clusterstate.Policy
	PolicySpec          = clusterstate.PolicySpec
	Reason              = clusterstate.Reason
	Record              = clusterstate.Record
	RecordKind          = clusterstate.RecordKind
	Refusal             = clusterstate.Refusal
	ReplicaSet          = clusterstate.ReplicaSet
	ReplicaSetState     = clusterstate.ReplicaSetState
	Restored            = clusterstate.Restored
	Roles               = clusterstate.Roles
	RuleAssignment      = clusterstate.RuleAssignment
	RuleGroup           = clusterstate.RuleGroup
	RuleGroupID         = clusterstate.RuleGroupID
	RuleText            = clusterstate.RuleText
	Scopes              = clusterstate.Scopes
	SealRecord          = clusterstate.SealRecord
	SealReport          = clusterstate.SealReport
	Tenant              = clusterstate.Tenant
	Token               = clusterstate.Token
	TokenHash           = clusterstate.TokenHash
	TokenID             = clusterstate.TokenID
	TokenSpec           = clusterstate.TokenSpec
	Tombstone           = clusterstate.Tombstone
	Turn                = clusterstate.Turn
)

// ActivateFormat and the other commands are documented in clusterstate.
type (
	ActivateFormat     = clusterstate.ActivateFormat
	AdmitNode          = clusterstate.AdmitNode
	AlterPolicy        = clusterstate.AlterPolicy
	AssignRules        = clusterstate.AssignRules
	BeginBounds        = clusterstate.BeginBounds
	BeginDrop          = clusterstate.BeginDrop
	BeginIntent        = clusterstate.BeginIntent
	BeginMembers       = clusterstate.BeginMembers
	Bootstrap          = clusterstate.Bootstrap
	CancelIntent       = clusterstate.CancelIntent
	Command            = clusterstate.Command
	CommandType        = clusterstate.CommandType
	ConfirmIntent      = clusterstate.ConfirmIntent
	CreateDelete       = clusterstate.CreateDelete
	CreatePolicy       = clusterstate.CreatePolicy
	CreateTenant       = clusterstate.CreateTenant
	CreateToken        = clusterstate.CreateToken
	CutBucket          = clusterstate.CutBucket
	DeleteTenant       = clusterstate.DeleteTenant
	DrainNode          = clusterstate.DrainNode
	EffectBucket       = clusterstate.EffectBucket
	EffectDelete       = clusterstate.EffectDelete
	EffectDrop         = clusterstate.EffectDrop
	EffectSet          = clusterstate.EffectSet
	EffectElections    = clusterstate.EffectElections
	Elect              = clusterstate.Elect
	ForgetElections    = clusterstate.ForgetElections
	GiveUpMeta         = clusterstate.GiveUpMeta
	HideTenant         = clusterstate.HideTenant
	JoinMeta           = clusterstate.JoinMeta
	JudgeSeal          = clusterstate.JudgeSeal
	MoveTenant         = clusterstate.MoveTenant
	NoteElections      = clusterstate.NoteElections
	PlanBucket         = clusterstate.PlanBucket
	PlanOverlay        = clusterstate.PlanOverlay
	PurgeTenant        = clusterstate.PurgeTenant
	RecordFormats      = clusterstate.RecordFormats
	RecordMeta         = clusterstate.RecordMeta
	RecoverTenant      = clusterstate.RecoverTenant
	RemoveNode         = clusterstate.RemoveNode
	RenameTenant       = clusterstate.RenameTenant
	DropAlias          = clusterstate.DropAlias
	ReplanSet          = clusterstate.ReplanSet
	ReportDropped      = clusterstate.ReportDropped
	ReportFormed       = clusterstate.ReportFormed
	ReportJoined       = clusterstate.ReportJoined
	ReportLeft         = clusterstate.ReportLeft
	ReportSeal         = clusterstate.ReportSeal
	RequestSeal        = clusterstate.RequestSeal
	RevokeToken        = clusterstate.RevokeToken
	SetForwarder       = clusterstate.SetForwarder
	AssignForwarders   = clusterstate.AssignForwarders
	NotePosition       = clusterstate.NotePosition
	SetOverrides       = clusterstate.SetOverrides
	SetRules           = clusterstate.SetRules
	SetTenantRetention = clusterstate.SetTenantRetention
	UndrainNode        = clusterstate.UndrainNode
)

// AdmitNodeResult and the other results of commands are documented in clusterstate.
type (
	AdmitNodeResult     = clusterstate.AdmitNodeResult
	BootstrapResult     = clusterstate.BootstrapResult
	CutBucketResult     = clusterstate.CutBucketResult
	DeleteResult        = clusterstate.DeleteResult
	DeleteTenantResult  = clusterstate.DeleteTenantResult
	DropResult          = clusterstate.DropResult
	EffectBucketResult  = clusterstate.EffectBucketResult
	EffectSetResult     = clusterstate.EffectSetResult
	ElectionResult      = clusterstate.ElectionResult
	FormatResult        = clusterstate.FormatResult
	ForwarderResult     = clusterstate.ForwarderResult
	IntentResult        = clusterstate.IntentResult
	JudgeSealResult     = clusterstate.JudgeSealResult
	MetaResult          = clusterstate.MetaResult
	NodeResult          = clusterstate.NodeResult
	PlanBucketResult    = clusterstate.PlanBucketResult
	PlanOverlayResult   = clusterstate.PlanOverlayResult
	PolicyResult        = clusterstate.PolicyResult
	ReplanSetResult     = clusterstate.ReplanSetResult
	ReportDroppedResult = clusterstate.ReportDroppedResult
	ReportFormedResult  = clusterstate.ReportFormedResult
	ReportJoinedResult  = clusterstate.ReportJoinedResult
	ReportLeftResult    = clusterstate.ReportLeftResult
	ReportSealResult    = clusterstate.ReportSealResult
	RequestSealResult   = clusterstate.RequestSealResult
	RulesResult         = clusterstate.RulesResult
	TenantResult        = clusterstate.TenantResult
	TokenResult         = clusterstate.TokenResult
)

// The states, limits and kinds of the records; see clusterstate.
const (
	AllRoles           = clusterstate.AllRoles
	AllScopes          = clusterstate.AllScopes
	BucketDropping     = clusterstate.BucketDropping
	BucketOpen         = clusterstate.BucketOpen
	BucketPlanned      = clusterstate.BucketPlanned
	DefaultPolicyName  = clusterstate.DefaultPolicyName
	IntentBounds       = clusterstate.IntentBounds
	IntentMembers      = clusterstate.IntentMembers
	IntentSeal         = clusterstate.IntentSeal
	KindBucket         = clusterstate.KindBucket
	KindCluster        = clusterstate.KindCluster
	KindDeletion       = clusterstate.KindDeletion
	KindElection       = clusterstate.KindElection
	KindForwarder      = clusterstate.KindForwarder
	KindNode           = clusterstate.KindNode
	KindPolicy         = clusterstate.KindPolicy
	KindReplicaSet     = clusterstate.KindReplicaSet
	KindRuleGroup      = clusterstate.KindRuleGroup
	KindTenant         = clusterstate.KindTenant
	KindToken          = clusterstate.KindToken
	MapLease           = clusterstate.MapLease
	MaxDeletionSets    = clusterstate.MaxDeletionSets
	MaxDeletions       = clusterstate.MaxDeletions
	MaxElections       = clusterstate.MaxElections
	MaxForwarders      = clusterstate.MaxForwarders
	MaxForwarderBytes  = clusterstate.MaxForwarderBytes
	MaxNameBytes       = clusterstate.MaxNameBytes
	MaxOverrideBytes   = clusterstate.MaxOverrideBytes
	MaxPairNameBytes   = clusterstate.MaxPairNameBytes
	MaxPolicies        = clusterstate.MaxPolicies
	MaxReplicas        = clusterstate.MaxReplicas
	MaxRuleGroups      = clusterstate.MaxRuleGroups
	MaxRuleBytes       = clusterstate.MaxRuleBytes
	MaxRuleGroupBytes  = clusterstate.MaxRuleGroupBytes
	MaxRetention       = clusterstate.MaxRetention
	MaxShards          = clusterstate.MaxShards
	MaxSpan            = clusterstate.MaxSpan
	MinSpan            = clusterstate.MinSpan
	NoHorizon          = clusterstate.NoHorizon
	NodeActive         = clusterstate.NodeActive
	NodeDraining       = clusterstate.NodeDraining
	NodeRemoved        = clusterstate.NodeRemoved
	ReasonBudget       = clusterstate.ReasonBudget
	ReasonBusy         = clusterstate.ReasonBusy
	ReasonConflict     = clusterstate.ReasonConflict
	ReasonInvalid      = clusterstate.ReasonInvalid
	ReasonLimit        = clusterstate.ReasonLimit
	ReasonNoCluster    = clusterstate.ReasonNoCluster
	ReasonNotFound     = clusterstate.ReasonNotFound
	ReasonOutdated     = clusterstate.ReasonOutdated
	ReasonOverlap      = clusterstate.ReasonOverlap
	ReplicaSetDisputed = clusterstate.ReplicaSetDisputed
	ReplicaSetDropping = clusterstate.ReplicaSetDropping
	ReplicaSetForming  = clusterstate.ReplicaSetForming
	ReplicaSetOpen     = clusterstate.ReplicaSetOpen
	ReplicaSetSealed   = clusterstate.ReplicaSetSealed
	RoleData           = clusterstate.RoleData
	RoleGateway        = clusterstate.RoleGateway
	RoleMeta           = clusterstate.RoleMeta
	ScopeAdmin         = clusterstate.ScopeAdmin
	ScopeRead          = clusterstate.ScopeRead
	ScopeWrite         = clusterstate.ScopeWrite
)

// The numbers of the commands; see clusterstate.
const (
	TypeActivateFormat     = clusterstate.TypeActivateFormat
	TypeAdmitNode          = clusterstate.TypeAdmitNode
	TypeAlterPolicy        = clusterstate.TypeAlterPolicy
	TypeAssignRules        = clusterstate.TypeAssignRules
	TypeBeginBounds        = clusterstate.TypeBeginBounds
	TypeBeginDrop          = clusterstate.TypeBeginDrop
	TypeBeginIntent        = clusterstate.TypeBeginIntent
	TypeBeginMembers       = clusterstate.TypeBeginMembers
	TypeBootstrap          = clusterstate.TypeBootstrap
	TypeCancelIntent       = clusterstate.TypeCancelIntent
	TypeConfirmIntent      = clusterstate.TypeConfirmIntent
	TypeCreateDelete       = clusterstate.TypeCreateDelete
	TypeCreatePolicy       = clusterstate.TypeCreatePolicy
	TypeCreateTenant       = clusterstate.TypeCreateTenant
	TypeCreateToken        = clusterstate.TypeCreateToken
	TypeCutBucket          = clusterstate.TypeCutBucket
	TypeDeleteTenant       = clusterstate.TypeDeleteTenant
	TypeDrainNode          = clusterstate.TypeDrainNode
	TypeEffectBucket       = clusterstate.TypeEffectBucket
	TypeEffectDelete       = clusterstate.TypeEffectDelete
	TypeEffectDrop         = clusterstate.TypeEffectDrop
	TypeEffectSet          = clusterstate.TypeEffectSet
	TypeEffectElections    = clusterstate.TypeEffectElections
	TypeElect              = clusterstate.TypeElect
	TypeForgetElections    = clusterstate.TypeForgetElections
	TypeGiveUpMeta         = clusterstate.TypeGiveUpMeta
	TypeHideTenant         = clusterstate.TypeHideTenant
	TypeJoinMeta           = clusterstate.TypeJoinMeta
	TypeJudgeSeal          = clusterstate.TypeJudgeSeal
	TypeMoveTenant         = clusterstate.TypeMoveTenant
	TypeNoteElections      = clusterstate.TypeNoteElections
	TypePlanBucket         = clusterstate.TypePlanBucket
	TypePlanOverlay        = clusterstate.TypePlanOverlay
	TypePurgeTenant        = clusterstate.TypePurgeTenant
	TypeRecordFormats      = clusterstate.TypeRecordFormats
	TypeRecordMeta         = clusterstate.TypeRecordMeta
	TypeRecoverTenant      = clusterstate.TypeRecoverTenant
	TypeRemoveNode         = clusterstate.TypeRemoveNode
	TypeRenameTenant       = clusterstate.TypeRenameTenant
	TypeDropAlias          = clusterstate.TypeDropAlias
	TypeReplanSet          = clusterstate.TypeReplanSet
	TypeReportDropped      = clusterstate.TypeReportDropped
	TypeReportFormed       = clusterstate.TypeReportFormed
	TypeReportJoined       = clusterstate.TypeReportJoined
	TypeReportLeft         = clusterstate.TypeReportLeft
	TypeReportSeal         = clusterstate.TypeReportSeal
	TypeRequestSeal        = clusterstate.TypeRequestSeal
	TypeRevokeToken        = clusterstate.TypeRevokeToken
	TypeSetForwarder       = clusterstate.TypeSetForwarder
	TypeAssignForwarders   = clusterstate.TypeAssignForwarders
	TypeNotePosition       = clusterstate.TypeNotePosition
	TypeSetOverrides       = clusterstate.TypeSetOverrides
	TypeSetRules           = clusterstate.TypeSetRules
	TypeSetTenantRetention = clusterstate.TypeSetTenantRetention
	TypeUndrainNode        = clusterstate.TypeUndrainNode
)

// The errors about metadata bytes; see clusterstate.
var (
	ErrCorrupt        = clusterstate.ErrCorrupt
	ErrUnknownVersion = clusterstate.ErrUnknownVersion
	ErrTooOld         = clusterstate.ErrTooOld
)

// CheckActivation is documented in clusterstate.
func CheckActivation(c Command) error { return clusterstate.CheckActivation(c) }

// AppendBatch is documented in clusterstate.
func AppendBatch(dst []byte, b Batch) []byte { return clusterstate.AppendBatch(dst, b) }

// AppendResult is documented in clusterstate.
func AppendResult(dst []byte, result any) []byte { return clusterstate.AppendResult(dst, result) }

// DecodeBatch is documented in clusterstate.
func DecodeBatch(b []byte) (Batch, error) { return clusterstate.DecodeBatch(b) }

// DecodeCommand is documented in clusterstate.
func DecodeCommand(b []byte) (Command, error) { return clusterstate.DecodeCommand(b) }

// DecodeDump is documented in clusterstate.
func DecodeDump(b []byte) (*Dump, error) { return clusterstate.DecodeDump(b) }

// DecodeResult is documented in clusterstate.
func DecodeResult(b []byte) (any, error) { return clusterstate.DecodeResult(b) }

// DefaultPolicy is documented in clusterstate.
func DefaultPolicy() PolicySpec { return clusterstate.DefaultPolicy() }

// DumpOfMapFile is documented in clusterstate.
func DumpOfMapFile(file []byte, taken time.Time) (*Dump, error) {
	return clusterstate.DumpOfMapFile(file, taken)
}

// EncodeCommand is documented in clusterstate.
func EncodeCommand(c Command) []byte { return clusterstate.EncodeCommand(c) }

// HashToken is documented in clusterstate.
func HashToken(secret string) TokenHash { return clusterstate.HashToken(secret) }

// ParseScopes is documented in clusterstate.
func ParseScopes(text string) (Scopes, error) { return clusterstate.ParseScopes(text) }

// EpochOfID is documented in clusterstate.
func EpochOfID(id uint64) uint64 { return clusterstate.EpochOfID(id) }

// Epoch is documented in clusterstate.
func Epoch(index uint64) uint64 { return clusterstate.Epoch(index) }
