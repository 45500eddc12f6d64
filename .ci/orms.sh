#!/usr/bin/env bash
# Gets the libraries of `make orms`, and compiles the store in Java into bin/clients/store. A second run needs no network.
# WordPress is only unpacked, because its package would configure a web server.
set -euo pipefail
cd "$(dirname "$0")/.."

readonly TO=$PWD/bin/clients/store
readonly INSTALLED=(php-cli php-mysql python3-pymysql python3-sqlalchemy libhibernate3-java libhikaricp-java libjavassist-java libmariadb-java)
readonly JARS=(antlr commons-collections3 dom4j geronimo-jpa_2.0_spec geronimo-jta-1.2-spec hibernate-commons-annotations hibernate-core
	HikariCP javassist jaxen mariadb-java-client slf4j-api slf4j-nop)

.ci/deps.sh --only default-jdk-headless:javac "${INSTALLED[@]/%/:dpkg}"
.ci/clients.sh orm

if [ ! -e "$TO/wordpress/unpacked" ]; then
	.ci/debian-extract.sh "$TO/wordpress" wordpress
	find "$TO/wordpress" -type l -lname '/*' -delete # they lead to the machine's own site
	touch "$TO/wordpress/unpacked"
fi

mkdir -p "$TO/java"
for jar in "${JARS[@]}"; do ln -sf "/usr/share/java/$jar.jar" "$TO/java/"; done
javac -proc:none -nowarn -cp "$TO/java/*" -d "$TO/java" jepsen/suites/mirror/clients/store/Store.java
