// Package withdrawal checks that Andon's next steps bring back only the version that has passed. It has only tests.
//
// A scenario plays the frontier example in memory and in virtual time, on two gateways. Its seed chooses how many fixes
// are faulty, which pin is active, and when the provider's alias moves to a faulty version. The operators only follow
// the lines that begin with "next:", and approve what they are asked to. These rules must hold:
//
//  1. After the stop, no customer gets a faulty version, under any name.
//  2. An alias that moves to a faulty version closes the stages, or opens a case after the last stage.
//  3. Each further fix is tested with one command.
//  4. The steps lead to a closed incident, and customers then get the good version.
package withdrawal
