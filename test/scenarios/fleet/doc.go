// Package fleet checks that no decision depends on which gateway served a request, or on whether that gateway still
// exists. It has only tests.
//
// A seed chooses customers, batches, a campaign, an outage and an agent session, and their order. The same traffic is
// played twice, in memory and in virtual time: on one gateway, and on ten that are replaced gracefully at random while
// it runs. An operator then stops a model. These rules must hold:
//
//  1. Both notices go to exactly the customers who used the model.
//  2. Both stops cancel exactly the model's batches.
//  3. Both installations have the same cases of outages and campaigns, and only for those that happened.
//  4. If the stop needs a second operator on one gateway, it needs one on ten.
//  5. A healthy session is never a loop. Ten gateways find a real loop too, or report that the session was spread.
package fleet
