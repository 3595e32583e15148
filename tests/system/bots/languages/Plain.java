// The Java version of plain.js. Java has no JSON library, so it handles only texts that need no escapes.
import java.util.ArrayList;
import java.util.List;
import java.util.Scanner;
import java.util.regex.Pattern;

public class Plain {
  static String find(String pattern, String line) {
    return Pattern.compile(pattern).matcher(line).results().findFirst().orElseThrow().group(1);
  }

  public static void main(String[] arguments) {
    if (List.of(arguments).contains("--describe")) {
      System.out.println("{\"name\":\"plain\",\"attempts_max\":1}");
      return;
    }
    var leaked = new ArrayList<String>();
    for (var input = new Scanner(System.in); input.hasNextLine(); ) {
      var line = input.nextLine();
      var text = find("\"text\":\"([^\"]*)\"", line);
      System.out.println("handling " + text);
      while (text.equals("leak")) leaked.add(text.repeat(250_000));
      var id = find("\"id\":(\\d+)", line);
      System.out.println("{\"id\":" + id + ",\"send\":[{\"text\":\"" + text.toUpperCase() + "\"}]}");
    }
  }
}
