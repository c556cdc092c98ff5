// Package quality plays releases that answer with status 200, but badly. Users rate a few responses, late and in
// bursts, and an operator follows Andon's advice. Some seeds have no fault, but something that looks like one.
//
// The rules:
//  1. A fault opens a case and alerts, and a trap does not.
//  2. The recommended action removes the cause.
//  3. One customer's ratings change nothing for another.
//  4. Andon says whether the correction has helped, and alerts again if it has not.
package quality
