// Package triage groups incoming signals into cases, and decides who is alerted about them.
//
// [Batch] places signals in cases, and [Counts] counts those that go to the signal log. [State] is built from the
// ledger, and [State.Due] returns the entries that send alerts and pages.
//
// Guarantees:
//   - A burst causes a bounded number of ledger entries, even if every signal has a new key. Every signal is counted
//     exactly once.
//   - A signal that is more severe than the others in its case always becomes a ledger entry.
//   - Each case has one [Problem], which is open, acknowledged or over. A new finding after a response opens it again.
//   - Alerts are about cases, never about single signals.
//   - The limit on pages at night moves a page to another person or to the morning, but never drops it.
//   - A mute suppresses only alerts, and lasts at most seven days. It never applies to SEV-1, SEV-2 or a case without
//     a severity.
//   - Exercises page nobody, and do not count toward the precision of a source.
//
// The package does no I/O and reads no clock.
package triage
