package chaostier_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The boundaries_*_test.go files run the known limits of idempotent processing, and the known mistakes, each as a plan
// with one expected outcome. A second plan without the cause has the other outcome.
//
//	boundary or mistake                             test
//	redelivery on day 8 of a 7-day window           TestRedeliveryAfterWindowRepeatsEffect
//	window shorter than the broker's redelivery     TestWindowShorterThanRedeliveryIsRefused
//	broker redelivers later than the contract says  TestRedeliveryLaterThanContractRepeatsEffect
//	irreversible effect, such as a text message     TestLostCompletionRepeatsExternalEffect
//	"sending" recorded before the call              TestSendingRecordShowsDoubt
//	fast retry                                      TestReleasedMessageIsRetriedBeforeLeaseEnds
//	dedup outside the transaction, both orders      TestDedupOutsideTransactionLosesOrRepeats
//	the same, found by random plans                 TestRandomPlansFindDedupOutsideTransaction
//	the same, in two transactions on Postgres       TestTwoPostgresTransactionsLoseOrRepeat
//	key made by the consumer                        TestConsumerMadeKeyRepeatsEffect
//	timestamp as the key                            TestTimestampKeyLosesOrRepeats
//	dedup in the worker's memory                    TestDedupInWorkerMemoryIsLostAtCrash
//	store that forgets at a restart                 TestForgetfulStoreRepeatsAfterRestart
//	Redis without persistence                       TestRedisWithoutPersistenceForgetsAtCrash
//	the same, stopped in order                      TestRedisWithoutPersistenceForgetsAtStop
//	trusting the queue                              TestQueueWithoutStoreRepeatsEffect
//	acknowledging before processing                 TestAckBeforeProcessingLosesEffect
//	no dead-letter queue                            TestPoisonedMessageBlocksPartitionWithoutDeadLetters
//	no replay tool                                  TestDeadLetterHasEffectOnlyAfterReplay
//	dedup and effect in two databases               TestDedupInRedisWithEffectInPostgres
//	duplicates that are already booked              TestReconciliationReversesDuplicates

func TestBoundaryTableNamesAllTests(t *testing.T) {
	files, err := filepath.Glob("boundaries*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	var all strings.Builder
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		all.Write(text)
	}
	named, there := map[string]bool{}, map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^//\t.* (Test\w+)$`).FindAllStringSubmatch(all.String(), -1) {
		named[m[1]] = true
	}
	for _, m := range regexp.MustCompile(`(?m)^func (Test\w+)\(`).FindAllStringSubmatch(all.String(), -1) {
		if there[m[1]] = true; !named[m[1]] && m[1] != t.Name() {
			t.Errorf("%s is missing in the table", m[1])
		}
	}
	for name := range named {
		if !there[name] {
			t.Errorf("the table names %s, but this test does not exist", name)
		}
	}
}
