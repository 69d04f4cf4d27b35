package outside_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/effectonce/effectonce/ci/testlevel"
)

// The faults of chaos/kafka must reach kafka-go, franz-go, sarama and watermill-kafka, which effectonce does not require.
func TestFaultsReachKafkaClients(t *testing.T) {
	testlevel.Long(t, "it compiles a module with many libraries")
	repository, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for _, name := range []string{"go.mod", "go.sum", "clients/clients_test.go", "clients/faults_test.go", "clients/lent_test.go"} {
		files[name] = readFile(t, filepath.Join("testdata/loops", name))
	}
	files["go.mod"] = strings.Replace(files["go.mod"], "=> ../../../..", "=> "+repository, 1)
	s := newModule(t, files)
	if out, err := s.run("go test -count=1 ./clients"); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
