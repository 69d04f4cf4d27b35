package plan

import "strings"

// brokerPrefix marks a fault that only one broker knows. The test of a loop refuses such a fault unless its broker lists it.
const brokerPrefix = "broker:"

// BrokerFault returns the name that a broker's fault has in a plan.
func BrokerFault(name string) Fault {
	if Fault(name).ofLoop() {
		return Fault(name)
	}
	return Fault(brokerPrefix + name)
}

func (f Fault) ofOneBroker() bool {
	name, hasPrefix := strings.CutPrefix(string(f), brokerPrefix)
	return hasPrefix && name != "" && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

// faultField accepts the known faults, and any well-formed fault of one broker.
func faultField(to *Fault) stepField {
	field := textField("fault", to, allFaults)
	setKnown := field.set
	field.set = func(v string) error {
		if !Fault(v).ofOneBroker() {
			return setKnown(v)
		}
		*to = Fault(v)
		return nil
	}
	return field
}
