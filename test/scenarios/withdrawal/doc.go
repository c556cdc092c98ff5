// Package withdrawal checks that Andon's next steps bring back only the version that has passed. It has only tests.
//
// Both scenarios run in memory and in virtual time.
//
// TestWithdrawal plays the frontier example on two gateways. Its seed chooses how many fixes
// are faulty, which pin is active, and when the provider's alias moves to a faulty version. The operators only follow
// the lines that begin with "next:", and approve what they are asked to. These rules must hold:
//
//  1. After the stop, no customer gets a faulty version, under any name.
//  2. An alias that moves to a faulty version closes the stages, or opens a case after the last stage.
//  3. Each further fix is tested with one command.
//  4. The steps lead to a closed incident, and customers then get the good version.
//
// TestHostedWithdrawal starts as andon config init does: one operator, no plan and no versions. Its seed chooses whether
// the provider's alias moves, splits or shares its snapshot with another name, what the operator stops, how many fixes
// there are, and when the three gateways are replaced. The operator supplies only the stop, the eval's file and the
// versions to test. These rules must hold:
//
//  1. After the stop, no restricted customer gets content of a stopped version, in a stream or otherwise.
//  2. No request is refused that a version outside the stop would have answered, except under a covered name.
//  3. No suggested command fails or is suggested again, and one of them tells a customer.
//  4. Customers get the good fix after the incident is closed, and still after every suggestion has been followed.
package withdrawal
