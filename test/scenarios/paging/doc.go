// Package paging checks that pages follow what is wrong. It has only tests.
//
// A scenario runs an installation in memory and in virtual time. Its seed interleaves an outage, destructive agents,
// an alert of Alertmanager and reports with what operators do about them, and with restarts, rolling updates and
// failures of PagerDuty. The scenario itself knows which harm goes on, and never asks Andon. After each step, these
// rules must hold in the imitation of PagerDuty:
//
//  1. A page is open while harm goes on.
//  2. No page stays open afterward.
//  3. A problem wakes a person once, and again only if it gets worse or comes back.
//  4. Nothing keeps ringing after an operator has taken the problem.
//
// Fixed stories check triggers, and what chats and pagers get after their own downtime or an upgrade.
// The package also checks that a webhook gets what release 0.5 sent, which testdata/record.sh has recorded.
package paging
