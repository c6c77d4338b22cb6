# PostgreSQL and MariaDB for development, each with the databases orders and stock.
#   Host=localhost;Database=orders;Username=shop;Password=shop
# That connection string suits both servers.
name: ccr
services:
  postgres:
    image: docker.io/library/postgres:17
    command: [--max_connections=300, --max_prepared_transactions=300]
    environment: { POSTGRES_PASSWORD: postgres }
    ports: ["127.0.0.1:5432:5432"]
    volumes:
      - ./postgres.sql:/docker-entrypoint-initdb.d/postgres.sql:ro,z
      - postgres:/var/lib/postgresql/data
    healthcheck:
      test: [CMD, pg_isready, --host=127.0.0.1]
      interval: 2s
      retries: 30
  mariadb:
    image: docker.io/library/mariadb:10.11
    command: [--max-connections=300, --innodb-flush-log-at-trx-commit=1]
    environment: { MARIADB_ROOT_PASSWORD: mariadb }
    ports: ["127.0.0.1:3306:3306"]
    volumes:
      - ./mariadb.sql:/docker-entrypoint-initdb.d/mariadb.sql:ro,z
      - mariadb:/var/lib/mysql
    healthcheck:
      test: [CMD, healthcheck.sh, --connect, --innodb_initialized]
      interval: 2s
      retries: 30
volumes:
  postgres:
  mariadb:
