// Package abuse checks that following Andon's advice contains a campaign, a reported prompt, a destructive agent and a
// bad release, also if only its victims report it. It has only tests, which run in memory and in virtual time.
//
// TestAbuse starts as andon config init does: one operator, no plan and no versions. Its seed chooses the incident, the
// innocent traffic, the way in, and whether a second incident overlaps. The operator follows the lines that begin with
// "next:". The judge knows who the attackers are, and Andon does not. These rules must hold:
//
//  1. Within five minutes, the attackers' requests are refused, also those from new accounts with the same prompt.
//  2. No innocent caller is refused.
//  3. No suggested command fails, and none is suggested again without progress.
//  4. Nothing is called contained for more than two minutes against the facts.
//  5. No suggested command lets an attacker back in, until the incident is closed.
//  6. The postmortem counts the requests that callers really got.
package abuse
