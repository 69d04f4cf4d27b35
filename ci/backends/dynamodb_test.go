package backends

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb"
	"github.com/aws/aws-sdk-go-v2/service/dynamodb/types"
	minidyn "github.com/truora/minidyn/server"

	"github.com/effectonce/effectonce/model"
	"github.com/effectonce/effectonce/scenarios"
)

type item = map[string]types.AttributeValue

func text(s string) types.AttributeValue { return &types.AttributeValueMemberS{Value: s} }

func instant(t time.Time) types.AttributeValue {
	return &types.AttributeValueMemberN{Value: strconv.FormatInt(t.UnixMilli(), 10)}
}

// connectDynamoDB loads no configuration and no credentials, so it contacts nothing but addr.
func connectDynamoDB(addr string) (_ *dynamodb.Client, disconnect func()) {
	client := &http.Client{Transport: &http.Transport{}}
	options := dynamodb.Options{
		BaseEndpoint: new("http://" + addr), Region: "local", HTTPClient: client,
		Credentials: aws.AnonymousCredentials{}, Retryer: aws.NopRetryer{},
	}
	return dynamodb.New(options), client.CloseIdleConnections
}

func startDynamoDB(t *testing.T) scenarios.AnyServer {
	emulator := httptest.NewServer(minidyn.NewServer())
	t.Cleanup(emulator.Close)
	addr := emulator.Listener.Addr().String()
	db, disconnect := connectDynamoDB(addr)
	defer disconnect()
	scenarios.Must(db.CreateTable(t.Context(), &dynamodb.CreateTableInput{
		TableName:            new("claims"),
		BillingMode:          types.BillingModePayPerRequest,
		KeySchema:            []types.KeySchemaElement{{AttributeName: new("id"), KeyType: types.KeyTypeHash}},
		AttributeDefinitions: []types.AttributeDefinition{{AttributeName: new("id"), AttributeType: types.ScalarAttributeTypeS}},
	}))
	return scenarios.AnyServer{Addr: addr}
}

func dynamoDBWith(f flaw) func(addr string) scenarios.Store {
	return func(addr string) scenarios.Store {
		db, disconnect := connectDynamoDB(addr)
		put := func(ctx context.Context, c scenarios.Call, holder string, lasts time.Duration, condition string, values item) error {
			_, err := db.PutItem(ctx, &dynamodb.PutItemInput{
				TableName:           new("claims"),
				Item:                item{"id": text(hashed(c)), "holder": text(holder), "expires": instant(c.Now().Add(lasts))},
				ConditionExpression: &condition, ExpressionAttributeValues: values,
			})
			return err
		}
		return scenarios.ByClaim[string]{
			Lease: lease, TTL: window, Close: disconnect,
			Begin: func(ctx context.Context, c scenarios.Call) (string, bool, error) {
				token := rand.Text()
				err := put(ctx, c, token, lease, "attribute_not_exists(id) OR expires <= :now", item{":now": instant(c.Now())})
				if _, isHeld := errors.AsType[*types.ConditionalCheckFailedException](err); isHeld {
					return "", false, nil
				}
				if err != nil && f == cleansUp {
					_, _ = db.DeleteItem(ctx, &dynamodb.DeleteItemInput{TableName: new("claims"), Key: item{"id": text(hashed(c))}})
				}
				return token, err == nil, err
			},
			Complete: func(ctx context.Context, c scenarios.Call, token string) error {
				return put(ctx, c, done, window, "holder = :token", item{":token": text(token)})
			},
		}
	}
}

func TestRightDynamoDBStore(t *testing.T) {
	r := wantComplete(t, scenarios.OnServer(startDynamoDB(t), dynamoDBWith(none)), acceptsBareRefusal)
	if len(r.Toxics) == 0 || len(r.Scope.OfServer) > 0 {
		t.Errorf("want toxics and no fault of the server, got %v and %v", r.Toxics, r.Scope.OfServer)
	}
}

func TestWrongDynamoDBStore(t *testing.T) {
	wantViolation(t, scenarios.OnServer(startDynamoDB(t), dynamoDBWith(cleansUp)), model.ExclusiveClaim, model.NoEarlySteal, model.DoneStaysDone)
}
