// Package triage decides what becomes of signals from outside, and who is told about their cases.
//
// [Batch] places signals in cases, and [Counts] counts those that go to the signal log. [State] is
// folded from the ledger, and [State.Due] returns the entries that tell people.
//
// It guarantees:
//
//   - A burst costs a bounded number of ledger entries, also if every signal has a new key, and
//     every signal is counted once.
//   - A signal that is more severe than the others of its case is always a ledger entry.
//   - People are told about cases, never about single signals.
//   - The limit on wakings moves a page to another person, or to the morning. It drops none.
//   - A mute hides messages only, for seven days at most, and never about SEV-1, SEV-2 or what has no
//     severity.
//   - Exercises page no one, and count for no precision.
//
// The package does no I/O and has no clock.
package triage
