package order

// Protocol is the version of the messages between gateways and the control plane. Raise it whenever a gateway must
// enforce something new. A program that states no protocol has 0, and all lower protocols are simply "older".
//
// Every gateway gets the same policy, and reads signed messages strictly. So leave a new field out while it is unused,
// and refuse to use it while an older gateway is registered. A gateway takes no policy from an older control plane.
const Protocol = 8

// SealedIDsProtocol is the protocol from which gateways open the sealed IDs of stored objects.
const SealedIDsProtocol = 8
