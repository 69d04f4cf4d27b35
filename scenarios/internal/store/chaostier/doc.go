// Package chaostier runs plans of the chaos tier: a broker delivers messages to concurrent workers while faults are
// injected. Then everything is repaired, and every message has to be settled within a bound.
package chaostier
