# A fleet for trying zero on one machine: `docker compose up`. See docs/start/quickstart.md.
#
# It is not for production: every container can read every secret, and all copies of the data share one disk.
name: zero

x-environment: &environment
  ZERO_KEEPERS: k1:7001,k2:7001,k3:7001

x-container: &container
  image: zero-trial
  pull_policy: never
  environment: *environment
  volumes: ["secrets:/secrets:ro"]
  depends_on:
    secrets: {condition: service_completed_successfully}

x-daemon: &daemon
  <<: *container
  restart: on-failure
  attach: false

x-keeper: &keeper
  <<: *daemon
  environment:
    ZERO_DATA: /var/lib/zero/keeper
    ZERO_LISTEN: ":7001"
    ZERO_JOIN: k1:7001,k2:7001,k3:7001
    ZERO_JOIN_FILE: /secrets/fleet/zerokeeper.join

x-proxy: &proxy
  <<: *daemon
  environment:
    <<: *environment
    ZERO_CLUSTER: main
    ZERO_DATA: /var/lib/zero/proxy
    ZERO_MYSQL: ":6033"
    ZERO_BEHIND: 127.0.0.1:6033
    ZERO_JOIN_FILE: /secrets/fleet/zeroproxy.join
  depends_on: [k1, k2, k3]

x-server: &server
  <<: *daemon
  environment:
    <<: *environment
    MYSQL_HOME: /var/lib/zero/client
  # A primary hands its role over before it stops, for which it needs time, the keepers and the proxies.
  stop_grace_period: 2m
  depends_on: [p1, p2]

services:
  # The one image is MariaDB's with zero's programs. A volume at /var/lib/zero gets the image's user as its owner.
  secrets:
    image: zero-trial
    pull_policy: never
    build:
      context: .
      dockerfile: cli/deploy/Containerfile
      args: {BASE: "mariadb:10.11", PROGRAMS: build}
    command: zeroctl containers secrets --dir /var/lib/zero --port 6033
    volumes: ["secrets:/var/lib/zero"]

  k1:
    <<: *keeper
    hostname: k1
    command: zerokeeper --advertise k1:7001
    volumes: ["secrets:/secrets:ro", "k1:/var/lib/zero"]
  k2:
    <<: *keeper
    hostname: k2
    command: zerokeeper --advertise k2:7001
    volumes: ["secrets:/secrets:ro", "k2:/var/lib/zero"]
  k3:
    <<: *keeper
    hostname: k3
    command: zerokeeper --advertise k3:7001
    volumes: ["secrets:/secrets:ro", "k3:/var/lib/zero"]

  p1:
    <<: *proxy
    hostname: p1
    command: zeroproxy --advertise p1:6033
    volumes: ["secrets:/secrets:ro", "p1:/var/lib/zero"]
    ports: ["127.0.0.1:6033:6033"]
  p2:
    <<: *proxy
    hostname: p2
    command: zeroproxy --advertise p2:6033
    volumes: ["secrets:/secrets:ro", "p2:/var/lib/zero"]

  db1:
    <<: *server
    hostname: db1
    command: zeroagent supervise --secrets /secrets/fleet --mysql db1:3306 -- mariadbd
    volumes: ["secrets:/secrets:ro", "db1:/var/lib/zero"]
  db2:
    <<: *server
    hostname: db2
    command: zeroagent supervise --secrets /secrets/fleet --mysql db2:3306 -- mariadbd
    volumes: ["secrets:/secrets:ro", "db2:/var/lib/zero"]
  db3:
    <<: *server
    hostname: db3
    command: zeroagent supervise --secrets /secrets/fleet --mysql db3:3306 -- mariadbd
    volumes: ["secrets:/secrets:ro", "db3:/var/lib/zero"]

  apply:
    <<: *container
    command: zeroctl containers apply --dir /secrets --servers db1:3306,db2:3306,db3:3306
    depends_on: [db1, db2, db3]

  # Prints a link that logs you in. `docker compose exec console zeroctl status` runs any other command.
  console:
    <<: *container
    command: zeroctl console --login --listen :7400 --url http://localhost:7400/
    environment:
      <<: *environment
      ZERO_IDENTITY: /secrets/fleet/operator.pem
    ports: ["127.0.0.1:7400:7400"]
    depends_on:
      apply: {condition: service_completed_successfully}

  # One connection writes ten orders a second. An error ends the container, so that you see it.
  load:
    <<: *container
    restart: on-failure
    stop_signal: SIGKILL
    depends_on:
      apply: {condition: service_completed_successfully}
    command:
      - bash
      - -c
      - |
        export MYSQL_PWD=$$(</secrets/app/password)
        {
          echo "CREATE TABLE IF NOT EXISTS orders (id SERIAL, cents INT, placed TIMESTAMP DEFAULT NOW());"
          for ((n = 0; ; n++)); do
            echo "INSERT INTO orders (cents) VALUES ($$RANDOM);"
            ((n % 50)) || echo "SELECT CONCAT(COUNT(*), ' orders; the primary is ', @@hostname) FROM orders;"
            sleep 0.1
          done
        } | mariadb --host p1 --port 6033 --user app --unbuffered --skip-column-names app

volumes:
  secrets:
  k1:
  k2:
  k3:
  p1:
  p2:
  db1:
  db2:
  db3:
