package actions

import (
	"certbook/actions/basic"
	"certbook/actions/certs"
	"certbook/actions/external"
	"certbook/actions/files"
	"certbook/actions/gate"
	"certbook/actions/node"
	"certbook/actions/renew"
	"certbook/actions/restart"
	"certbook/actions/undo"
)

// Assert is [basic.Assert].
//
// Deprecated: use that.
type Assert = basic.Assert

// Backup is [files.Backup].
//
// Deprecated: use that.
type Backup = files.Backup

// BackupDir is [files.BackupDir].
//
// Deprecated: use that.
type BackupDir = files.BackupDir

// Certificate is [certs.Certificate].
//
// Deprecated: use that.
type Certificate = certs.Certificate

// CheckExpiry is [certs.CheckExpiry].
//
// Deprecated: use that.
type CheckExpiry = certs.CheckExpiry

// ClusterLock is [gate.ClusterLock].
//
// Deprecated: use that.
type ClusterLock = gate.ClusterLock

// CommandResult is [basic.CommandResult].
//
// Deprecated: use that.
type CommandResult = basic.CommandResult

// Confirm is [basic.Confirm].
//
// Deprecated: use that.
type Confirm = basic.Confirm

// CopyFile is [files.CopyFile].
//
// Deprecated: use that.
type CopyFile = files.CopyFile

// Expiry is [certs.Expiry].
//
// Deprecated: use that.
type Expiry = certs.Expiry

// GenKubeconfig is [renew.GenKubeconfig].
//
// Deprecated: use that.
type GenKubeconfig = renew.GenKubeconfig

// Health is [gate.Health].
//
// Deprecated: use that.
type Health = gate.Health

// HealthGate is [gate.HealthGate].
//
// Deprecated: use that.
type HealthGate = gate.HealthGate

// InstallCerts is [external.InstallCerts].
//
// Deprecated: use that.
type InstallCerts = external.InstallCerts

// Installation is [external.Installation].
//
// Deprecated: use that.
type Installation = external.Installation

// LockCluster is [gate.LockCluster].
//
// Deprecated: use that.
type LockCluster = gate.LockCluster

// Outcome is [renew.Outcome].
//
// Deprecated: use that.
type Outcome = renew.Outcome

// Preflight is [gate.Preflight].
//
// Deprecated: use that.
type Preflight = gate.Preflight

// Proofs is [certs.Proofs].
//
// Deprecated: use that.
type Proofs = certs.Proofs

// Readiness is [gate.Readiness].
//
// Deprecated: use that.
type Readiness = gate.Readiness

// RenewCerts is [renew.RenewCerts].
//
// Deprecated: use that.
type RenewCerts = renew.RenewCerts

// Renewal is [renew.Renewal].
//
// Deprecated: use that.
type Renewal = renew.Renewal

// RepairRun is [undo.RepairRun].
//
// Deprecated: use that.
type RepairRun = undo.RepairRun

// RequestCerts is [external.RequestCerts].
//
// Deprecated: use that.
type RequestCerts = external.RequestCerts

// Requests is [external.Requests].
//
// Deprecated: use that.
type Requests = external.Requests

// RestartContainer is [restart.RestartContainer].
//
// Deprecated: use that.
type RestartContainer = restart.RestartContainer

// RestartService is [restart.RestartService].
//
// Deprecated: use that.
type RestartService = restart.RestartService

// Restarts is [restart.Restarts].
//
// Deprecated: use that.
type Restarts = restart.Restarts

// RestoreDir is [files.RestoreDir].
//
// Deprecated: use that.
type RestoreDir = files.RestoreDir

// RunCommand is [basic.RunCommand].
//
// Deprecated: use that.
type RunCommand = basic.RunCommand

// SignCerts is [external.SignCerts].
//
// Deprecated: use that.
type SignCerts = external.SignCerts

// Signatures is [external.Signatures].
//
// Deprecated: use that.
type Signatures = external.Signatures

// UndoRun is [undo.UndoRun].
//
// Deprecated: use that.
type UndoRun = undo.UndoRun

// Use is [node.Use].
//
// Deprecated: use that.
type Use = node.Use

// VerifyCerts is [certs.VerifyCerts].
//
// Deprecated: use that.
type VerifyCerts = certs.VerifyCerts

// WaitReady is [restart.WaitReady].
//
// Deprecated: use that.
type WaitReady = restart.WaitReady
