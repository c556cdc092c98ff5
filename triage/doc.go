// Package triage decides what becomes of signals from outside, and who is told about their cases.
//
// It guarantees:
//
//   - A burst costs a bounded number of ledger entries, also if every signal has a new key, and
//     every signal is counted once: see Batch and Counts.
//   - A signal that is more severe than the others of its case is always a ledger entry.
//
// The package does no I/O and has no clock.
package triage
